using Wiber.Protocol.Text;

namespace Wiber.UnitTests.Client;

/// <summary>Times and sizes as people write and read them.</summary>
public sealed class QuantityTests
{
    [Theory]
    [InlineData("0", 0)]
    [InlineData("250ms", 250)]
    [InlineData("90s", 90_000)]
    [InlineData("30m", 1_800_000)]
    [InlineData("12h", 43_200_000)]
    [InlineData("7d", 604_800_000)]
    [InlineData("2w", 1_209_600_000)]
    [InlineData("1h30m", 5_400_000)]
    [InlineData("30m1h", 5_400_000)]
    [InlineData("1m1s1ms", 61_001)]
    public void Times_have_a_unit(string text, long ms)
    {
        Assert.True(Quantity.TryParseTime(text, out long parsed));
        Assert.Equal(ms, parsed);
    }

    [Theory]
    [InlineData(0, "0ms")]
    [InlineData(999, "999ms")]
    [InlineData(59_999, "59s")]
    [InlineData(3_598_100, "59m 58s")]
    [InlineData(3_600_000, "1h")]
    [InlineData(31_570_000_000, "365d 9h")]
    public void Times_are_told_in_two_units_at_most(long ms, string text) => Assert.Equal(text, Quantity.RoughTime(ms));

    [Theory]
    [InlineData("0", 0)]
    [InlineData("4096", 4096)]
    [InlineData("512k", 524_288)]
    [InlineData("10G", 10_737_418_240)]
    public void Sizes_are_bytes_unless_they_have_a_unit(string text, long bytes)
    {
        Assert.True(Quantity.TryParseBytes(text, out long parsed));
        Assert.Equal(bytes, parsed);
    }

    [Theory]
    [InlineData("")]
    [InlineData("7")]
    [InlineData("d")]
    [InlineData("-1d")]
    [InlineData("1.5h")]
    [InlineData("7 d")]
    [InlineData("7y")]
    [InlineData("1h30")]
    [InlineData("1h0")]
    [InlineData("1M 30s")]
    [InlineData("1h30M")]
    [InlineData("1M30s")]
    [InlineData("24:00:00")]
    [InlineData("9223372036854775807ms1ms")]
    [InlineData("1M")]
    [InlineData("99999999999999999999d")]
    [InlineData("9223372036854775807d")]
    public void Anything_else_is_no_time(string text) => Assert.False(Quantity.TryParseTime(text, out _));

    [Theory]
    [InlineData("10X")]
    [InlineData("G")]
    [InlineData("9223372036854775807K")]
    public void Anything_else_is_no_size(string text) => Assert.False(Quantity.TryParseBytes(text, out _));

    [Fact]
    public void The_largest_unit_that_fits_is_written()
    {
        Assert.Equal(["0ms", "1500ms", "90s", "36h", "7d"], new long[] { 0, 1_500, 90_000, 129_600_000, 604_800_000 }.Select(Quantity.Time));
        Assert.Equal(["0", "1000", "1K", "1536K", "1M"], new long[] { 0, 1_000, 1_024, 1_572_864, 1_048_576 }.Select(Quantity.Bytes));
    }
}
