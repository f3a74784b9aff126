using Wiber.Testing.Endurance;

namespace Wiber.UnitTests.Testing;

/// <summary>Doctor runs every second for a minute, and the disk of n2 hangs from second 20 to second 40.</summary>
public sealed class DoctorCheckerTests
{
    private const string Healthy = "1 1 ";
    private const string NoMargin = "0 1 Margin * one more node failure would stop the cluster";
    private const string Stalled = $"{NoMargin}\tNode n2 the node is unhealthy: disk stalled";

    private readonly List<string> _trial =
        ["20000 Fault n2 * 40000 -1 -1 DiskStalled", "20000 Disturbed n2 * 41000 -1 -1 Node Margin", "59000 Event trial * 0 -1 -1 Finish"];

    private readonly string?[] _runs = [.. Enumerable.Range(0, 60).Select(second => second is >= 20 and < 40 ? Stalled : Healthy)];

    [Theory]
    [InlineData(20, 9, Healthy, "")]
    [InlineData(20, 10, Healthy, "missed")]
    [InlineData(25, 11, NoMargin, "missed")]
    [InlineData(20, 20, $"{NoMargin}\tNode n2 the node is slowed (disk 1h)", "missed")]
    [InlineData(20, 20, "1 1 Node n2 disk stalled", "missed")]
    [InlineData(20, 20, $"{NoMargin}\tNode n3 disk stalled", "missed false")]
    [InlineData(30, 1, Healthy, "margin")]
    [InlineData(5, 1, "2 1 ", "margin")]
    [InlineData(5, 1, "0 1 ", "margin")]
    [InlineData(19, 1, NoMargin, "false")]
    [InlineData(43, 1, Stalled, "")]
    [InlineData(44, 1, Stalled, "false")]
    [InlineData(30, 1, $"{Stalled}\tNode n1 the link to n2 is down", "")]
    [InlineData(30, 1, $"{Stalled}\tNode n1 the link to n23 is down", "false")]
    [InlineData(30, 1, $"{Stalled}\tReserve n2 the disk is full", "false")]
    [InlineData(30, 1, "0 1 Margin * no quorum", "false")]
    [InlineData(5, 1, "1 1 Leader * no leader", "false")]
    [InlineData(59, 1, "1 2 Leader * no leader", "")]
    [InlineData(45, 15, null, "false")]
    [InlineData(0, 60, null, "missed false")]
    public void Wrong_results_fail_their_check(int second, int count, string? result, string failed)
    {
        Array.Fill(_runs, result, second, count);

        Assert.Equal(failed, Check());
    }

    [Theory]
    [InlineData("1000 Fault n3 * 3000 -1 -1 Down", "missed")]
    [InlineData("1000 Fault n3 * 3000 -1 -1 Repair", "")]
    [InlineData("1000 Fault n3 * 12000 -1 -1 Repair", "missed")]
    public void Only_a_short_repair_may_go_unreported(string fault, string failed)
    {
        _trial.Add(fault);

        Assert.Equal(failed, Check());
    }

    [Theory]
    [InlineData(Observation.Stall, "")]
    [InlineData("", "missed false")]
    public void A_stall_of_the_machine_excuses_doctor_but_an_outage_of_the_cluster_does_not(string text, string failed)
    {
        Array.Fill(_runs, Healthy, 20, 11);
        _runs[22] = $"{NoMargin}\tNode n1 does not respond";
        _trial.Add($"21000 Outage * * 23000 -1 -1 {text}");

        Assert.Equal(failed, Check());
    }

    [Theory]
    [InlineData("30040 HadSpace n2", "")]
    [InlineData("29000 HadSpace n2", "margin")]
    [InlineData("30040 HadSpace n3", "margin")]
    public void The_margin_may_return_only_while_the_faulty_node_has_freed_space(string refill, string failed)
    {
        _runs[30] = Healthy;
        _trial.Add($"{refill} * 0 -1 -1 ");

        Assert.Equal(failed, Check());
    }

    private string Check()
    {
        IEnumerable<string> runs = _runs.Index().Where(run => run.Item is not null)
            .Select(run => $"{run.Index * 1_000} Diagnosis doctor * {(run.Index * 1_000) + 10} {run.Item}");
        var checker = new DoctorChecker(new EnduranceHistory([.. _trial.Concat(runs).Select(Observation.Parse)]));
        (string Name, IEnumerable<string> Findings)[] checks =
            [("missed", checker.FindMissed()), ("false", checker.FindFalseAlarms()), ("margin", checker.FindWrongMargins())];
        return string.Join(' ', checks.Where(check => check.Findings.Any()).Select(check => check.Name));
    }
}
