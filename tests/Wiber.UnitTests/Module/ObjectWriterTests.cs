using System.Collections;
using System.Text;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;

namespace Wiber.UnitTests.Module;

/// <summary>
/// Goal: data arrives whole, or is rejected with its path. Method: tables, lists and objects of .NET; those of PowerShell
/// itself are in tests/Wiber.PowerShellTests, for nothing of it can be run here.
/// </summary>
public sealed class ObjectWriterTests
{
    [Fact]
    public void Data_is_written_whole()
    {
        object value = 1;
        for (int i = 0; i < 30; i++)
        {
            value = new Hashtable { ["a"] = new[] { value } };
        }

        Assert.Equal(30, Write(value).Split("""{"a":[""").Length - 1);
    }

    [Fact]
    public void Data_that_exceeds_the_depth_is_rejected()
    {
        var value = new Hashtable { ["a"] = new object[] { 1, new Hashtable { ["b"] = 2 } } };

        CommandException error = Assert.Throws<CommandException>(() => Write(value, depthMax: 2));

        Assert.Contains("$_.a[1] exceeds the limit of 2 levels", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cycle_is_rejected()
    {
        var table = new Hashtable { ["name"] = "x" };
        table["self"] = table;

        Assert.Contains("$_.self refers to", Assert.Throws<CommandException>(() => Write(table)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void What_is_held_twice_is_written_twice()
    {
        var inner = new Hashtable { ["b"] = 1 };
        Assert.Equal("""[{"b":1},{"b":1}]""", Write(new[] { inner, inner }));
    }

    [Fact]
    public void More_than_a_message_holds_is_not_written_to_its_end()
    {
        string text = Write(Enumerable.Range(0, int.MaxValue));
        Assert.InRange(text.Length, 1024 * 1024, 1100 * 1024);
    }

    [Fact]
    public void Numbers_and_times_keep_what_they_say()
    {
        object[] values =
        [
            1.10m, double.NaN, ulong.MaxValue, System.Numerics.BigInteger.Pow(10, 30), new DateOnly(2026, 1, 31), new TimeOnly(12, 30),
            TimeSpan.FromMinutes(90), DBNull.Value, new byte[] { 1, 2 },
        ];
        Assert.Equal(
            """[1.10,"NaN",18446744073709551615,1000000000000000000000000000000,"2026-01-31","12:30:00.0000000","01:30:00",null,"AQI="]""",
            Write(values));
    }

    private static string Write(object value, int depthMax = ObjectWriter.DepthMax) =>
        Encoding.UTF8.GetString(new ObjectWriter(depthMax) { BytesMax = 1024 * 1024 }.Write(value).Json);
}
