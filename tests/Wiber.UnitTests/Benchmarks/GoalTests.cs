using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;

namespace Wiber.UnitTests.Benchmarks;

/// <summary>Which goals a run of the benchmarks meets. Method: made-up figures, and the lines of the table that come of them.</summary>
public sealed class GoalTests
{
    private readonly ResultSet _results = new();

    [Theory]
    [InlineData(999, "1.00 x", "**no**")]
    [InlineData(1_000, "1.00 x", "yes")]
    [InlineData(2_500, "2.50 x", "yes")]
    public void A_speed_is_compared_with_that_of_nats(int messages, string measured, string met)
    {
        AddSpeed("A", SystemNames.Wiber, messages);
        AddSpeed("A", SystemNames.Nats, 1_000);

        Assert.Equal(["A, 256 bytes", "speed of `wiber` / `nats`", measured, "at least 1 x", met], Rows()[0]);
    }

    [Theory]
    [InlineData(20, "yes")]
    [InlineData(21, "**no**")]
    public void A_time_is_not_to_be_longer_than_its_goal(int milliseconds, string met)
    {
        _results.Add(
            new WorkloadKey("E", 256, ""),
            SystemNames.Wiber,
            new Measurement { Times = [TimeSpan.FromMilliseconds(milliseconds)] });

        Assert.Equal([$"{milliseconds}.0 ms", "at most 20 ms", met], Rows()[0][2..]);
    }

    [Fact]
    public void A_goal_is_judged_only_with_all_figures_that_it_needs()
    {
        AddSpeed("B", SystemNames.Wiber, 80);
        AddSpeed("B", SystemNames.Floor, 100);

        Assert.Equal(["-", "-", "yes", "-", "-", "-"], Rows().Select(row => row[^1]));
    }

    [Fact]
    public void Goals_for_other_sizes_of_payloads_and_other_workloads_are_left_out()
    {
        AddSpeed("C", SystemNames.Wiber, 60, payloadBytes: 1024);
        AddSpeed("C", SystemNames.Nats, 10, payloadBytes: 1024);

        Assert.Equal(
            ["C, 1024 bytes", "speed of `wiber` / `nats`", "6.00 x", "at least 6 x", "yes"],
            Assert.Single(Rows(), row => row[1].Contains(SystemNames.Nats, StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(new[] { 95, 10, 75, 200 }, "0.85 x", "**no**")]
    [InlineData(new[] { 95, 10, 200 }, "0.95 x", "yes")]
    public void The_median_of_an_even_number_of_rounds_is_the_mean_of_the_middle_two(int[] rounds, string measured, string met)
    {
        Array.ForEach(rounds, messages => AddSpeed("A", SystemNames.Wiber, messages));
        AddSpeed("A", SystemNames.Floor, 100);

        Assert.Equal([measured, "at least 0.9 x", met], Rows(Goal.Main)[0][2..]);
    }

    [Fact]
    public void Failover_must_be_no_slower_than_that_of_the_baseline()
    {
        var key = new WorkloadKey("E", 256, "");
        _results.Add(key, SystemNames.Wiber, new Measurement { Times = [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)] });
        _results.Add(key, SystemNames.WiberBaseline, new Measurement { Times = [TimeSpan.FromSeconds(4)] });

        Assert.Equal(["0.75 x", "at most 1 x", "yes"], Assert.Single(Rows(Goal.Main))[2..]);
    }

    [Fact]
    public void Memory_is_judged_by_RSS_and_by_PSS()
    {
        var key = new WorkloadKey("F", 0, "");
        _results.Add(key, SystemNames.Wiber, new Measurement { Usage = new(0, 0, ResidentBytes: 120, ProportionalBytes: 45) });
        _results.Add(key, SystemNames.Nats, new Measurement { Usage = new(0, 0, ResidentBytes: 40, ProportionalBytes: 30) });

        Assert.Equal(["3.00 x **no**", "1.50 x yes", "- -", "- -"], Rows(Goal.Main).Select(row => $"{row[2]} {row[4]}"));
    }

    private void AddSpeed(string workload, string system, int messages, int payloadBytes = 256) => _results.Add(
        new WorkloadKey(workload, payloadBytes, ""),
        system,
        new Measurement { MessageCount = messages, Duration = TimeSpan.FromSeconds(1) });

    /// <summary>The cells of the table without its heading.</summary>
    private string[][] Rows(IEnumerable<Goal>? goals = null) =>
    [
        .. GoalTable.Write(GoalTable.Rows(goals ?? Goal.Others, _results)).Skip(2)
            .Select(line => line.Trim('|').Split('|').Select(cell => cell.Trim()).ToArray()),
    ];
}
