using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Api;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.UnitTests.Client.Alerts;

/// <summary>Each problem is reported once when it appears, gets worse and ends. The lists arrive every two seconds.</summary>
public sealed class ProblemTrackerTests
{
    private const int Hour = 3_600;

    private static readonly ClusterFinding NoLeader = ClusterFinding.Error("Leader", "shop", "no leader", null);
    private static readonly ClusterFinding NodeDown = ClusterFinding.Warning("Node", "n1", "down", null);
    private static readonly ClusterFinding LowMargin = ClusterFinding.Warning("Margin", "shop", "one more failure", null);
    private static readonly ClusterFinding NoQuorum = ClusterFinding.Error("Margin", "shop", "no quorum", null);
    private static readonly ClusterFinding NoWorker =
        FindWork(new() { Node = "n1", Role = "leader", Term = 1, UnattendedQueues = ["q"] });

    private readonly ProblemTracker _tracker = new();
    private ProblemList _cluster = new("shop", [], Term: 1);
    private long _nowMs;

    [Fact]
    public void A_bad_night_with_a_failover_and_a_killed_worker_sends_one_alert_and_one_end()
    {
        Assert.Equal("", Watch(20, Jobs(WorkProblem.FailingJobs, 1)));
        Assert.Equal("New jobs/q", Watch(2, Dead(1)));
        Assert.Equal("", WatchOutage(6, NoLeader, NodeDown));
        Assert.Equal("", Watch(40, Dead(2), NodeDown, LowMargin, NoWorker));
        Assert.Equal("", Watch(Hour, Dead(3)));
        Assert.Equal("", Watch(28));
        Assert.Equal("Ended jobs/q", Watch(Hour));
    }

    [Fact]
    public void A_dead_cluster_is_one_alert_and_ends_no_other()
    {
        Assert.Equal("New jobs/q", Watch(2, Dead(1)));
        Assert.Equal("", WatchOutage(30, NoLeader, NodeDown, LowMargin));
        Assert.Equal("New leader", WatchOutage(Hour, NoLeader, NodeDown, LowMargin));
        Assert.Equal("", WatchOutage(28, ClusterFinding.Error("Access", "shop", "expired", null)));
        Assert.Equal("Ended leader", Watch(40, Dead(1), NodeDown, LowMargin));
        Assert.Equal("", Watch(Hour, Dead(1)));
    }

    [Fact]
    public void A_flapping_problem_is_reported_once() => Assert.Equal(
        "New node/n1", string.Concat(Enumerable.Range(0, 100).Select(_ => Watch(10, NodeDown) + Watch(20))));

    [Fact]
    public void A_higher_severity_is_worse_if_it_lasts_and_again_after_an_improvement()
    {
        Assert.Equal("New margin", Watch(62, LowMargin));
        Assert.Equal("", WatchOutage(10, NoQuorum) + Watch(60, LowMargin));
        Assert.Equal("Worse margin", WatchOutage(Hour, NoQuorum));
        Assert.Equal("", Watch(Hour, LowMargin));
        Assert.Equal("Worse margin", WatchOutage(40, NoQuorum));
        Assert.Equal("Ended margin", Watch(40));
    }

    [Fact]
    public void Jobs_that_keep_failing_and_then_die_are_one_problem()
    {
        Assert.Equal("New jobs/q", Watch(Hour, Jobs(WorkProblem.FailingJobs, 3)));
        Assert.Equal("Worse jobs/q", Watch(Hour, Dead(3)));
        Assert.Equal("Ended jobs/q", Watch(Hour));
    }

    [Fact]
    public void A_count_is_worse_when_it_has_grown_tenfold_or_in_the_next_night()
    {
        Assert.Equal(
            "New jobs/qWorse jobs/qWorse jobs/qWorse jobs/q",
            string.Concat(Enumerable.Range(1, 2_000).Select(count => Watch(8, Dead(count)))));
        Assert.Equal("", Watch(20 * Hour, Dead(5)));
        Assert.Equal("Worse jobs/q", Watch(2, Dead(6)));
        Assert.Equal("", Watch(Hour, Dead(7)));
    }

    [Theory]
    [InlineData(1, 101)]
    [InlineData(15, 16)]
    public void A_death_after_a_partial_clean_up_is_worse_at_once(int left, int later)
    {
        Assert.Equal("New jobs/q", Watch(2, Dead(20)) + Watch(2, Dead(left)));
        Assert.Equal("Worse jobs/q", Watch(2, Dead(later)));
        Assert.Equal("", Watch(Hour, Dead(later + 1)));
    }

    [Fact]
    public void A_job_that_is_retried_and_dies_in_a_loop_is_reported_ever_less_often()
    {
        string Die(int second) => Watch(2, Dead(3) with { FailedAt = DateTimeOffset.UnixEpoch.AddSeconds(second) });

        Assert.Equal([0, 2, 62, 182, 422, 902, 1_862], Enumerable.Range(0, Hour / 2).Select(i => 2 * i).Where(second => Die(second) != ""));
    }

    [Fact]
    public void The_first_dead_run_of_each_schedule_is_reported_until_it_has_recovered()
    {
        string Fail(params string[] runs) => string.Join(", ", _tracker.Observe(
            _cluster with
            {
                Problems = [Dead(5)],
                FailedSchedules = [.. runs.Select(run => new FailedSchedule(run[..1], run, Dead(5) with { Message = run }))],
            },
            _nowMs += 2_000).Select(alert => $"{alert.Change} {alert.Finding.Key} {alert.Finding.Message}"));

        Assert.Equal("New jobs/q a1, Worse jobs/q b1", Fail("b1", "a1"));
        Assert.Equal("Worse jobs/q c1", Fail("c1", "b1", "a2"));
        Assert.Equal("", Fail() + Fail("c1", "b1"));
        Assert.Equal("Worse jobs/q a9", Fail("a9", "c2", "b1"));
    }

    [Fact]
    public void Old_dead_jobs_do_not_hide_jobs_that_keep_failing()
    {
        Assert.Equal("New jobs/q", Watch(20 * Hour, Dead(1)));
        Assert.Equal("Worse jobs/q", Watch(20 * Hour, Dead(1), Jobs(WorkProblem.FailingJobs, 3)));
    }

    [Fact]
    public void An_election_does_not_end_the_problem_of_a_failing_worker()
    {
        ClusterFinding worker = Jobs(WorkProblem.FailingWorker, 5);
        Assert.Equal("New worker/q", Watch(62, worker));
        _cluster = _cluster with { Term = 2 };
        Assert.Equal("", Watch(300) + Watch(2, worker));
        Assert.Equal("Ended worker/q", Watch(30));
    }

    [Fact]
    public void The_problem_of_a_silent_node_stays_open()
    {
        Assert.Equal("New certificate/n2", Watch(62, ClusterFinding.Warning("Certificate", "n2", "expires", null)));
        _cluster = _cluster with { SilentNodes = ["n2"] };
        Assert.Equal("", Watch(Hour));
        _cluster = _cluster with { SilentNodes = [] };
        Assert.Equal("Ended certificate/n2", Watch(30));
    }

    [Fact]
    public void A_restarted_leader_does_not_end_a_problem_whose_duration_it_still_measures()
    {
        Assert.Equal("New no-worker/q", Watch(62, NoWorker));
        _cluster = _cluster with { Term = 2, LeaderUptimeMs = 60_000 };
        Assert.Equal("", Watch(300) + Watch(2, NoWorker));
        Assert.Equal("Ended no-worker/q", Watch(30));
    }

    [Fact]
    public void A_problem_that_a_full_list_omits_stays_open()
    {
        ClusterFinding[] others =
            [.. Enumerable.Range(0, ProblemTracker.PerKindMax).Select(i => Dead(1) with { Target = $"a{i}" })];
        Assert.Equal("New jobs/q", Watch(2, Dead(1)));
        Assert.DoesNotContain("Ended", Watch(Hour, others), StringComparison.Ordinal);
    }

    [Fact]
    public void A_suspension_of_the_watcher_confirms_nothing()
    {
        Assert.Equal("", WatchOutage(2, NoLeader));
        _nowMs += Hour * 1_000;
        Assert.Equal("", WatchOutage(2, NoLeader));
    }

    private static ClusterFinding FindWork(NodeStatus leader) =>
        new WorkCheck(new ClusterSurvey(new ClusterStatus { Nodes = [] }, [leader]), new ConsoleAdvice()).Run().Single();

    private static ClusterFinding Dead(int count) => Jobs(WorkProblem.DeadJobs, count);

    private static ClusterFinding Jobs(string kind, int count) =>
        WorkFindings.Of(new WorkProblem { Kind = kind, Name = "q", Count = count, Error = $"row {count}" }, new ConsoleAdvice())!;

    private string Watch(int seconds, params ClusterFinding[] problems) =>
        Observe(seconds, _cluster with { Problems = problems });

    private string WatchOutage(int seconds, params ClusterFinding[] problems) =>
        Observe(seconds, _cluster with { Problems = problems, Term = null });

    private string Observe(int seconds, ProblemList list) => string.Join(
        ", ",
        Enumerable.Range(0, seconds / 2).SelectMany(_ => _tracker.Observe(list, _nowMs += 2_000))
            .Select(alert => $"{alert.Change} {alert.Finding.Key}"));
}
