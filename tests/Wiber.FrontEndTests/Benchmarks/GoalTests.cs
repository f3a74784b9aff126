using Wiber.Benchmarks.Goals;

namespace Wiber.FrontEndTests.Benchmarks;

/// <summary>Which goals a run of the benchmarks meets. Method: made-up rounds, and the row of the table that results.</summary>
public sealed class GoalTests
{
    [Theory]
    [InlineData(Probe.Rate, 199, "at least 2 | **no**")]
    [InlineData(Probe.Rate, 200, "at least 2 | yes")]
    [InlineData(Probe.Time, 200, "at most 2 | yes")]
    [InlineData(Probe.Time, 201, "at most 2 | **no**")]
    public void A_rate_has_a_minimum_and_a_cost_has_a_maximum(string unit, double measured, string verdict) =>
        Assert.EndsWith(verdict, Row(unit, (measured, 100)), StringComparison.Ordinal);

    [Fact]
    public void Ratios_are_taken_within_rounds() => Assert.Equal(
        "case | nats | 600 ms | 200 ms | 2.00 | 1.00 to 6.00 | at most 2 | yes", Row(Probe.Time, (600, 100), (200, 200), (800, 400)));

    [Fact]
    public void A_round_without_its_baseline_is_left_out() => Assert.Equal(
        "case | nats | 250 ms | 100 ms | 2.50 | 1.00 to 4.00 | at most 2 | **no**", Row(Probe.Time, (100, 100), (900, null), (400, 100)));

    [Fact]
    public void A_goal_that_was_not_measured_has_a_row_but_no_verdict() =>
        Assert.Equal("case | nats | at most 2", Row(Probe.Time, (100, null)));

    private static string Row(string unit, params (double Measured, double? Baseline)[] values)
    {
        var wiber = new Probe("wiber", "", unit, _ => Task.FromResult(0.0));
        Probe nats = wiber with { Subject = "nats" };
        Dictionary<Probe, double>[] rounds = Array.ConvertAll(values, each => each.Baseline is { } baseline
            ? new Dictionary<Probe, double> { [wiber] = each.Measured, [nats] = baseline }
            : new Dictionary<Probe, double> { [wiber] = each.Measured });
        string line = GoalReport.Table([new Goal("", "case", wiber, nats, 2)], rounds).Last();
        return string.Join(" | ", line.Trim('|').Split('|', StringSplitOptions.TrimEntries));
    }
}
