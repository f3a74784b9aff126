using Wiber.Tui.Formatting;

namespace Wiber.FrontEndTests.Tui;

/// <summary>A timestamp that a wrong date has left in the future has no age.</summary>
public sealed class AgeTests
{
    [Theory]
    [InlineData(-90, 90.0)]
    [InlineData(5, 0.0)]
    [InlineData(864_000, null)]
    public void Only_a_small_lead_counts_as_an_age_of_zero(int leadSeconds, double? ageSeconds)
    {
        var now = new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

        Assert.Equal(ageSeconds, Age.Since(now.AddSeconds(leadSeconds), now)?.TotalSeconds);
    }
}
