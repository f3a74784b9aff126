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
            Assert.Single(Rows(), row => !row[1].Contains(SystemNames.WiberBaseline, StringComparison.Ordinal)));
    }

    private void AddSpeed(string workload, string system, int messages, int payloadBytes = 256) => _results.Add(
        new WorkloadKey(workload, payloadBytes, ""),
        system,
        new Measurement { MessageCount = messages, Duration = TimeSpan.FromSeconds(1) });

    /// <summary>The cells of the table without its heading.</summary>
    private string[][] Rows() =>
        [.. GoalTable.Write(_results).Skip(2).Select(line => line.Trim('|').Split('|').Select(cell => cell.Trim()).ToArray())];
}
