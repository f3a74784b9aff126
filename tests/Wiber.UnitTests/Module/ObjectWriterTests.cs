using System.Collections;
using System.Text;
using Wiber.PowerShell.Messages;

namespace Wiber.UnitTests.Module;

/// <summary>
/// Goal: data arrives whole, and what has no end is cut and named. Method: tables, lists and objects of .NET; those of PowerShell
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

        Assert.Equal(30, Write(value, out string? cut, objectDepth: 2).Split("""{"a":[""").Length - 1);
        Assert.Null(cut);
    }

    [Fact]
    public void Data_is_cut_at_the_depth_that_was_asked_for()
    {
        var value = new Hashtable { ["a"] = new object[] { 1, new Hashtable { ["b"] = 2 } } };

        Write(value, out string? cut, dataDepth: 2, objectDepth: 2);

        Assert.Equal("a[1]", cut);
    }

    [Fact]
    public void What_holds_itself_ends()
    {
        var table = new Hashtable { ["name"] = "x" };
        table["self"] = table;

        Write(table, out string? cut);

        Assert.Equal("self", cut);
    }

    [Fact]
    public void What_is_held_twice_is_written_twice()
    {
        var inner = new Hashtable { ["b"] = 1 };
        Assert.Equal("""[{"b":1},{"b":1}]""", Write(new[] { inner, inner }, out string? cut));
        Assert.Null(cut);
    }

    [Fact]
    public void More_than_a_message_holds_is_not_written_to_its_end()
    {
        string text = Write(Enumerable.Range(0, int.MaxValue), out _);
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
            Write(values, out _));
    }

    private static string Write(object value, out string? cut, int dataDepth = ObjectWriter.DepthMax, int objectDepth = 2)
    {
        var writer = new ObjectWriter(dataDepth, objectDepth);
        string json = Encoding.UTF8.GetString(writer.Write(value).Json);
        cut = writer.FirstCut;
        return json;
    }
}
