using System.Text.Json;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Api;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.PowerShell.Diagnostics;

namespace Wiber.FrontEndTests.Module;

/// <summary>Goal: what is wrong with a cluster is found, and nothing else. Method: answers of nodes, put together.</summary>
public sealed class ClusterCheckTests
{
    [Fact]
    public void A_cluster_that_is_well_has_only_good_findings() =>
        Assert.All(Check(Three()), finding => Assert.Equal(FindingSeverity.Ok, finding.Severity));

    [Fact]
    public void A_node_that_is_down_is_named_and_that_no_other_may_fail()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { State = "down", IsThere = false };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(["Node", "Margin"], bad.Select(finding => finding.Check));
        Assert.Equal("n3", bad[0].Target);
        Assert.Equal("Start-WiberNode n3", bad[0].RecommendedAction);
        Assert.Equal(FindingSeverity.Warning, bad[1].Severity);
    }

    [Theory]
    [InlineData("disk_stalled", "disk stalled", FindingSeverity.Error)]
    [InlineData("diverged", "diverged", FindingSeverity.Error)]
    [InlineData("disk_full", "disk full", FindingSeverity.Error)]
    [InlineData("catching_up", "catching up", FindingSeverity.Warning)]
    [InlineData("disk_unreliable", "disk unreliable", FindingSeverity.Warning)]
    [InlineData("retired", "retired", FindingSeverity.Warning)]
    [InlineData("later_reason", "later reason", FindingSeverity.Warning)]
    public void An_unhealthy_node_is_reported_and_does_not_count_as_margin(string health, string reason, FindingSeverity severity)
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Health = health };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(["Node", "Margin"], bad.Select(finding => finding.Check));
        Assert.Equal(("n3", $"the node is unhealthy: {reason}", severity), (bad[0].Target, bad[0].Message, bad[0].Severity));
    }

    [Theory]
    [InlineData(true, "up", "follower")]
    [InlineData(false, "up", "follower")]
    [InlineData(false, "down", "waiting")]
    public void A_recovery_wait_is_an_error_and_no_advice_starts_a_node_or_touches_a_folder(bool serves, string state, string otherRole)
    {
        var waiting = new NodeAnswer("n2", "follower") { IsThere = serves, State = state, Health = "repairing", RecoveryWait = "at stake" };

        WiberFinding[] bad = Bad([new("n1", otherRole), waiting, waiting with { Id = "n3" }]);

        Assert.Equal(["n2", "n3"], bad.Where(each => each is { Message: "at stake", Severity: FindingSeverity.Error }).Select(each => each.Target));
        Assert.All(bad, finding => Assert.DoesNotMatch("(?i)start|folder|automatically", finding.RecommendedAction ?? ""));
    }

    [Theory]
    [InlineData("leader", "ok", FindingSeverity.Error)]
    [InlineData("candidate", "retired", FindingSeverity.Warning)]
    public void Two_clusters_are_named_and_never_compared(string role, string health, FindingSeverity severity)
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Role = role, Health = health, MemberDisks = "other", Hash = "other" };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(("Identity", severity), (bad[0].Check, bad[0].Severity));
        Assert.Matches("^2 clusters have this name: one on n1, n2 .*; one on n3 ", bad[0].Message);
        Assert.All(bad.Skip(1), finding => Assert.Equal("Margin", finding.Check));

        // While both serve, no other check runs, so a watcher must not conclude that a problem has ended.
        var check = new ClusterCheck(StatusOf(nodes), [.. nodes.Select(node => AnswerOf(node, nodes))], new ModuleAdvice());
        Assert.Equal(health == "ok", check.Term is null);
    }

    [Theory]
    [InlineData(26, true)]
    [InlineData(0, false)]
    public void A_restored_node_is_a_second_cluster_but_an_empty_one_is_not(long lastIndex, bool isSplit)
    {
        NodeAnswer[] nodes = Three();
        NodeStatus[] answers = [.. nodes.Select(node => AnswerOf(node, nodes))];
        answers[2] = answers[2] with { Role = "waiting", LastLogIndex = lastIndex, Members = [] };

        IEnumerable<ClusterFinding> findings = new ClusterCheck(StatusOf(nodes), answers, new ModuleAdvice()).Run();

        Assert.Equal(isSplit, findings.Any(finding => finding is { Check: "Identity", Severity: FindingSeverity.Error }));
    }

    [Fact]
    public void The_procedure_for_a_lost_majority_is_named_while_the_lost_nodes_are_down()
    {
        var down = new NodeAnswer("n1", "follower") { State = "down", IsThere = false };

        WiberFinding[] bad = Bad([down, down with { Id = "n2" }, new("n3", "candidate")]);

        Assert.Contains("recovery.md#lost-majority", bad.Single(each => each.Check == "Leader").RecommendedAction, StringComparison.Ordinal);
    }

    [Fact]
    public void A_retired_host_that_only_the_nodes_know_is_named_once()
    {
        var old = new ClusterMember { Id = "n2", Disk = "old", Role = "retired", Host = "b", Port = 9101, PeerPort = 10101 };
        NodeAnswer[] nodes = [.. Three().Select(node => node with { Retired = [old, old with { Disk = node.MemberDisks }] })];

        Assert.Equal("a retired n2 still runs at b:9101", Assert.Single(Bad(nodes)).Message);
    }

    [Theory]
    [InlineData("ok", "joining")]
    [InlineData("joining", "joining")]
    [InlineData("joining", "voter")]
    public void A_demoted_follower_is_reported_once_whether_it_or_the_leader_knows(string health, string memberRole)
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Health = health, MemberRole = memberRole };

        Assert.Equal([("Node", "n3"), ("Margin", "test")], Bad(nodes).Select(finding => (finding.Check, finding.Target)));
        Assert.StartsWith("the node is joining", Bad(nodes)[0].Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_link_to_a_replaced_disk_in_an_old_membership_is_not_reported()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Commit = 90, Applied = 90, Unreached = "n1 n2", MemberDisks = "old", OwnDisk = "current" };

        Assert.Empty(Bad(nodes));
    }

    [Fact]
    public void Stalled_disks_are_named_as_the_reason_for_a_lost_quorum() => Assert.Contains(
        Bad([.. Three().Select(node => node with { Health = "disk_stalled" })]),
        finding => finding.Message == "no quorum: fewer than 2 of 3 voters can write to their disks");

    [Fact]
    public void No_margin_is_claimed_without_a_leader() => Assert.Equal(
        ["Leader", "Margin"], Bad([.. Three().Select(node => node with { Role = "candidate" })]).Select(finding => finding.Check));

    [Theory]
    [InlineData(null, "unsynchronized", FindingSeverity.Warning)]
    [InlineData("n1", "unsynchronized", FindingSeverity.Ok)]
    [InlineData(null, "holdover", FindingSeverity.Ok)]
    public void A_restarted_voter_counts_as_margin_once_it_has_heard_from_a_leader(string? leader, string clock, FindingSeverity severity)
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Health = "ok", Leader = leader, ClockState = clock };

        Assert.Equal(severity, Assert.Single(Check(nodes), finding => finding.Check == "Margin").Severity);
    }

    [Fact]
    public void The_second_query_decides_whether_a_node_responds()
    {
        NodeAnswer[] up = Three(), down = [up[0] with { IsThere = false }, up[1], up[2]];

        Assert.All(Check(up, earlier: down), finding => Assert.Equal(FindingSeverity.Ok, finding.Severity));
        Assert.Equal("n1", Assert.Single(Check(down, earlier: up), finding => finding.Check == "Node").Target);
        Assert.Contains(Check(down, earlier: up), finding => finding is { Check: "Leader", Severity: FindingSeverity.Error });
    }

    [Theory]
    [InlineData(false, 99, FindingSeverity.Warning)]
    [InlineData(true, 9, FindingSeverity.Ok)]
    public void A_node_that_reports_whether_it_counts_as_margin_decides_it(bool? counts, long freeBytes, FindingSeverity severity)
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { CountsAsMargin = counts, Disk = new DiskStatus { FreeBytes = freeBytes, ReserveBytes = 10 } };

        Assert.Equal(severity, Assert.Single(Check(nodes), finding => finding.Check == "Margin").Severity);
    }

    [Theory]
    [InlineData(1, "the cluster can tolerate 1 more node failure")]
    [InlineData(3, "only 2 of 5 voters have disk space for new messages")]
    public void Each_voter_without_space_reduces_the_margin(int full, string margin)
    {
        NodeAnswer[] nodes = [.. Three(), new("n4", "follower"), new("n5", "follower")];
        nodes = [.. nodes.Select((node, i) => node with { Disk = new DiskStatus { FreeBytes = i < full ? 9 : 99, ReserveBytes = 10 } })];

        Assert.Equal(margin, Assert.Single(Check(nodes), finding => finding.Check == "Margin").Message);
    }

    [Theory]
    [InlineData(0L, 100, true)]
    [InlineData(0L, 99, false)]
    [InlineData(200L, 999, false)]
    [InlineData(null, 999, false)]
    public void Only_a_disk_that_is_far_slower_than_the_others_is_reported(long? othersMs, long ownMs, bool isReported)
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { LogWriteMs = node.Id == "n2" ? ownMs : othersMs })];

        Assert.Equal(isReported ? ["Disk n2"] : [], Bad(nodes).Select(finding => $"{finding.Check} {finding.Target}"));
    }

    [Theory]
    [InlineData("archive", "the background job archive keeps failing")]
    [InlineData("state_digest", "no majority agrees with the node's state; retention is paused")]
    public void A_failing_background_job_is_reported(string job, string message)
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Health = "ok", FailingJobs = [job] };

        Assert.Equal(message, Assert.Single(Bad(nodes)).Message);
    }

    [Fact]
    public void A_group_that_lost_messages_is_reported_once()
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { OvertakenGroups = ["nightly"] })];

        Assert.Equal(["Retention nightly"], Bad(nodes).Select(finding => $"{finding.Check} {finding.Target}"));
    }

    [Fact]
    public void Without_a_majority_nothing_can_be_stored()
    {
        NodeAnswer[] nodes = Three();
        nodes[0] = nodes[0] with { State = "down", IsThere = false };
        nodes[1] = nodes[1] with { State = "suspended", IsThere = false };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(FindingSeverity.Error, Assert.Single(bad, finding => finding.Check == "Leader").Severity);
        Assert.Equal(FindingSeverity.Error, Assert.Single(bad, finding => finding.Check == "Margin").Severity);
        Assert.Contains(bad, finding => finding.RecommendedAction == "Resume-WiberNode n2");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Only_the_loss_of_a_majority_of_disks_points_to_a_restore(int lost, bool needsRestore)
    {
        NodeAnswer[] nodes = [.. Three().Select((node, i) => node with { Role = i < lost ? "waiting" : "candidate" })];

        string? action = Assert.Single(Bad(nodes), finding => finding.Check == "Margin").RecommendedAction;

        Assert.Equal(needsRestore, action!.Contains("back up n3 and restore", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(31, FindingSeverity.Ok)]
    [InlineData(29, FindingSeverity.Warning)]
    [InlineData(-1, FindingSeverity.Error)]
    public void A_certificate_is_rated_by_its_expiry(int days, FindingSeverity severity)
    {
        NodeAnswer[] nodes = Three();
        nodes[1] = nodes[1] with { CertificateExpiresAt = DateTimeOffset.UtcNow.AddDays(days) };

        WiberFinding finding = Assert.Single(Check(nodes), finding => finding.Check == "Certificate");

        Assert.Equal(("n2", severity), (finding.Target, finding.Severity));
    }

    [Fact]
    public void A_node_that_answers_clients_and_not_its_peers_is_named_with_the_reason_and_counts_as_down()
    {
        NodeAnswer[] nodes = Three();
        nodes[0] = nodes[0] with { Unreached = "n3", Problem = "127.0.0.1:10103: Connection refused" };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal([("Node", "n3"), ("Margin", "test")], bad.Select(finding => (finding.Check, finding.Target)));
        Assert.Contains("the leader n1 cannot connect to it: 127.0.0.1:10103: Connection refused", bad[0].Message);
        Assert.Equal("one more node failure would stop the cluster", bad[1].Message);
    }

    [Fact]
    public void A_broken_link_between_the_followers_leaves_no_margin()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Unreached = "n2", Problem = "n2:10102: Connection timed out" };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal([("Node", "n2"), ("Margin", "test")], bad.Select(finding => (finding.Check, finding.Target)));
        Assert.Equal("the link to n3 is down: n2:10102: Connection timed out", bad[0].Message);
        Assert.Equal("one more node failure would stop the cluster", bad[1].Message);
    }

    [Theory]
    [InlineData("", "the cluster can tolerate 2 more node failures")]
    [InlineData("n3", "the cluster can tolerate 2 more node failures")]
    [InlineData("n3 n4", "the cluster can tolerate 1 more node failure")]
    public void The_margin_of_five_voters_assumes_the_worst_failures(string unreached, string margin)
    {
        NodeAnswer[] nodes = [.. Three(), new("n4", "follower"), new("n5", "follower")];
        nodes[1] = nodes[1] with { Unreached = unreached };

        Assert.Equal(margin, Assert.Single(Check(nodes), finding => finding.Check == "Margin").Message);
    }

    [Fact]
    public void It_does_not_matter_which_end_has_no_connection()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Unreached = "n1", Problem = "127.0.0.1:10101: 403 the peer secret is missing or wrong" };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(["Node", "Margin"], bad.Select(finding => finding.Check));
        Assert.Contains("the node responds to clients but cannot connect to the leader n1: 127.0.0.1:10101: 403", bad[0].Message);
    }

    [Fact]
    public void Of_a_leader_that_is_too_old_to_give_a_reason_it_shows_that_it_looks_in_the_wrong_place()
    {
        NodeAnswer[] nodes = Three();
        nodes[0] = nodes[0] with { Unreached = "n3", UnreachedUrl = "http://n3:9999" };

        WiberFinding found = Bad(nodes)[0];

        Assert.Contains("the node responds at http://n3:9101, but the leader n1 expects it at http://n3:9999", found.Message);
        Assert.Equal("Restart-WiberNode n1", found.RecommendedAction);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_isolated_leader_leaves_the_others_a_majority(bool isInjected)
    {
        NodeAnswer[] nodes = Three();
        nodes[0] = isInjected ? nodes[0] with { IsolatedFrom = ["n2", "n3"] } : nodes[0] with { Unreached = "n2 n3" };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal("the leader n1 is isolated; an election is due", bad[0].Message);
        Assert.Equal("n1", Assert.Single(bad, finding => finding.Check == "Node").Target);
        Assert.Equal("one more node failure would stop the cluster", Assert.Single(bad, finding => finding.Check == "Margin").Message);
    }

    [Fact]
    public void Nodes_that_are_up_and_apart_are_no_majority()
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { Role = "candidate", Unreached = "n1 n2 n3" })];

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(["Leader", "Node", "Node", "Margin"], bad.Select(finding => finding.Check));
        Assert.Equal("no quorum: 2 of 3 voters must be up and connected to each other (1 missing)", bad[3].Message);
        Assert.DoesNotContain(bad, finding => finding.RecommendedAction!.Contains("Start", StringComparison.Ordinal));
    }

    [Fact]
    public void Who_is_cut_off_by_request_is_told_of_once_and_counts_as_down()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Unreached = "n1 n2", IsolatedFrom = ["n1", "n2"] };

        WiberFinding[] bad = Bad(nodes);

        Assert.Equal(["Node", "Margin"], bad.Select(finding => finding.Check));
        Assert.Equal("Connect-WiberNode n3", bad[0].RecommendedAction);
    }

    [Fact]
    public void A_member_that_lost_its_files_does_not_vote_as_yet()
    {
        NodeAnswer[] nodes = Three();
        nodes[1] = nodes[1] with { Role = "waiting" };
        Assert.Contains(Bad(nodes), finding => finding.RecommendedAction?.Contains("predates", StringComparison.Ordinal) == true);
        Assert.Equal([("Node", "n2"), ("Margin", "test")], Bad(nodes).Select(finding => (finding.Check, finding.Target)));
    }

    [Fact]
    public void Nodes_with_different_content_at_the_same_place_are_an_error()
    {
        NodeAnswer[] nodes = Three();
        nodes[1] = nodes[1] with { Hash = "other" };
        Assert.Equal(FindingSeverity.Error, Assert.Single(Bad(nodes), finding => finding.Check == "Agreement").Severity);
    }

    [Fact]
    public void A_node_that_is_only_further_behind_agrees()
    {
        NodeAnswer[] nodes = Three();
        nodes[1] = nodes[1] with { Hash = "other", Applied = 90 };
        Assert.Empty(Bad(nodes));
    }

    [Fact]
    public void A_node_that_lacks_much_is_named()
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { Commit = 5_000, Applied = 5_000 })];
        nodes[2] = nodes[2] with { Applied = 10 };
        Assert.Equal("n3", Assert.Single(Bad(nodes)).Target);
    }

    [Fact]
    public void A_clock_that_is_off_is_told_of_with_its_direction()
    {
        NodeAnswer[] nodes = Three();
        nodes[1] = nodes[1] with { ClockOffsetUs = -250_000 };
        WiberFinding finding = Assert.Single(Bad(nodes));
        Assert.Equal(("Clock", "n2"), (finding.Check, finding.Target));
        Assert.Contains("250 ms ahead of cluster time", finding.Message);
    }

    [Fact]
    public void If_most_clocks_are_off_to_the_same_side_it_is_cluster_time_that_is()
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { ClockOffsetUs = 3_600_000_000 })];

        WiberFinding finding = Assert.Single(Bad(nodes));

        Assert.Equal(("Clock", "test"), (finding.Check, finding.Target));
        Assert.StartsWith("cluster time is 1h ahead of most wall clocks", finding.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 3_600, 3_600, "test n1", "1h ahead of most wall clocks")]
    [InlineData(3_600, 3_600, -3_600, "test n3", "2h ahead of most wall clocks")]
    [InlineData(0, 60, 3_600, "n2 n3", "1h behind cluster time")]
    public void The_clocks_that_differ_from_the_majority_are_named(long first, long second, long third, string targets, string last)
    {
        WiberFinding[] bad = Bad([.. Three().Zip([first, second, third], (node, seconds) => node with { ClockOffsetUs = seconds * 1_000_000 })]);

        Assert.Equal(targets.Split(' '), bad.Select(finding => finding.Target));
        Assert.Equal($"the wall clock is {last}", bad[^1].Message);
    }

    [Theory]
    [InlineData("ok", 25, null)]
    [InlineData("ok", 27, " old")]
    [InlineData("failed", 1, " failed")]
    [InlineData("removed", 27, null)]
    public void The_newest_report_of_the_backup_schedule_counts(string state, long hours, string? ending)
    {
        var stale = new NodeStatus { Node = "n1", Role = "leader", Term = 1, BackupSchedule = "failed", BackupScheduleAgeMs = long.MaxValue };
        NodeStatus newest = stale with { Node = "n2", Role = "follower", BackupSchedule = state, BackupScheduleAgeMs = hours * 3_600_000 };

        string? message = new ClusterCheck(new ClusterStatus { Nodes = [] }, [stale, newest], new ConsoleAdvice()).FindProblems()
            .SingleOrDefault(problem => problem.Finding.Check == "Backup")?.Finding.Message;

        Assert.Equal(ending, message?[message.LastIndexOf(' ')..]);
    }

    [Fact]
    public void Timestamps_that_are_ahead_of_the_clock_are_told_of()
    {
        NodeAnswer[] nodes = Three();
        nodes[0] = nodes[0] with { AheadUs = 3_598_000_000 };

        WiberFinding finding = Assert.Single(Bad(nodes));

        Assert.Contains("new messages are stamped 59m 58s ahead of the clock until ", finding.Message);
    }

    [Fact]
    public void Delayed_messages_from_before_a_step_back_are_reported()
    {
        NodeAnswer[] nodes = Three();
        nodes[1] = nodes[1] with { DelaysLateMs = 7_200_000 };

        Assert.EndsWith("are 2h late", Assert.Single(Bad(nodes)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Nodes_of_different_versions_are_told_of()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Version = "0.2.0" };
        WiberFinding finding = Assert.Single(Bad(nodes));
        Assert.Equal("n1, n2: 0.1.0; n3: 0.2.0", finding.Message);
    }

    [Fact]
    public void Who_waits_for_a_cluster_is_told_what_is_missing()
    {
        NodeAnswer[] nodes = Three();
        Assert.Null(FindMissing(nodes, allNodes: true));
        nodes[1] = nodes[1] with { Applied = 90 };
        Assert.Null(FindMissing(nodes, allNodes: false));
        Assert.Equal("n2 has applied 90 of 100 log entries", FindMissing(nodes, allNodes: true));
        nodes[2] = nodes[2] with { IsThere = false };
        Assert.Contains("n3 does not respond", FindMissing(nodes, allNodes: true));
        nodes[0] = nodes[0] with { IsThere = false };
        Assert.Equal("no leader yet; n1, n3 not responding", FindMissing(nodes, allNodes: false));
    }

    [Fact]
    public void Who_has_what_was_committed_at_the_beginning_is_not_behind()
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { Commit = 500 })];
        Assert.Null(FindMissing(nodes, allNodes: true));
        nodes[1] = nodes[1] with { Role = "joining" };
        Assert.Equal("n2 is joining", FindMissing(nodes, allNodes: true));
        nodes[1] = nodes[1] with { Role = "candidate" };
        Assert.Equal("n2 is a candidate", FindMissing(nodes, allNodes: true));
    }

    [Fact]
    public void A_voter_inside_its_reserve_does_not_count_as_margin()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Disk = new DiskStatus { FreeBytes = 9, ReserveBytes = 10 } };

        Assert.Equal("only 2 of 3 voters have disk space for new messages", Assert.Single(Bad(nodes)).Message);
    }

    [Fact]
    public void A_low_disk_is_a_warning_and_the_disk_that_stops_producers_is_an_error()
    {
        NodeAnswer[] nodes = Three();
        nodes[2] = nodes[2] with { Disk = new DiskStatus { Low = true } };
        Assert.Equal([("n3", FindingSeverity.Warning)], Bad(nodes).Select(finding => (finding.Target, finding.Severity)));

        nodes[0] = nodes[0] with { Disk = new DiskStatus { FullNode = "n3" } };
        Assert.Equal([("n3", FindingSeverity.Error)], Bad(nodes).Select(finding => (finding.Target, finding.Severity)));
    }

    [Theory]
    [InlineData(40, 0)]
    [InlineData(58_000, 1)]
    public void Writes_that_queue_on_the_leader_are_reported(double medianMs, int findings)
    {
        NodeAnswer[] nodes = Three();
        nodes[0] = nodes[0] with { Latency = new CommitLatency { P50Ms = medianMs, P99Ms = 60_000, Count = 3, WindowMs = 10_000 } };

        Assert.Equal(findings, Bad(nodes).Count(finding => finding.Message.StartsWith("writes take 58s", StringComparison.Ordinal)));
        Assert.Equal(findings, Bad(nodes).Length);
    }

    [Fact]
    public void A_node_with_a_corrupt_archive_is_reported_and_does_not_count_as_a_copy()
    {
        NodeAnswer[] nodes = [.. Three().Select(node => node with { Storage = new StorageStatus() })];
        Assert.Empty(Bad(nodes));

        nodes[2] = nodes[2] with { Storage = new StorageStatus { CorruptFiles = 1 } };
        Assert.Equal([("Margin", "test"), ("Archive", "n3")], Bad(nodes).Select(finding => (finding.Check, finding.Target)));
        Assert.DoesNotContain(Bad(nodes), finding => finding.Severity == FindingSeverity.Error);

        nodes = [.. nodes.Select(node => node with { Storage = nodes[2].Storage })];
        Assert.Equal(3, Bad(nodes).Count(finding => finding is { Check: "Archive", Severity: FindingSeverity.Error }));
    }

    private static string? FindMissing(NodeAnswer[] nodes, bool allNodes) =>
        ClusterWait.FindMissing(StatusOf(nodes), _ => allNodes, goal: 100);

    private static NodeAnswer[] Three() => [new("n1", "leader"), new("n2", "follower"), new("n3", "follower")];

    private static WiberFinding[] Bad(NodeAnswer[] nodes) =>
        [.. Check(nodes).Where(finding => finding.Severity != FindingSeverity.Ok)];

    private static IEnumerable<WiberFinding> Check(NodeAnswer[] nodes, NodeAnswer[]? earlier = null) => new ClusterCheck(
        StatusOf(earlier ?? nodes), [.. nodes.Where(node => node.IsThere).Select(node => AnswerOf(node, nodes))], new ModuleAdvice())
        .Run()
        .Select(finding => WiberFinding.Of(finding, "cluster.toml"));

    private static ClusterStatus StatusOf(NodeAnswer[] nodes) => new()
    {
        Cluster = "test",
        Leader = nodes.FirstOrDefault(node => node is { IsThere: true, Role: "leader" })?.Id,
        Term = 3,
        Nodes =
        [
            .. nodes.Select(node => new ClusterNodeStatus
            {
                Id = node.Id,
                Url = $"http://{node.Id}:9101",
                State = node.State,
                Problem = node.IsThere ? null : node.RecoveryWait,
                Role = node.IsThere ? node.Role : null,
                CommitIndex = node.IsThere ? node.Commit : null,
                AppliedIndex = node.IsThere ? node.Applied : null,
                Member = true,
            }),
        ],
    };

    private static NodeStatus AnswerOf(NodeAnswer node, NodeAnswer[] all) => new()
    {
        Cluster = "test",
        Node = node.Id,
        Role = node.Role,
        Leader = node.Leader,
        Term = 3,
        CommitIndex = node.Commit,
        AppliedIndex = node.Applied,
        LogHash = new LogHash { Index = node.Applied, Hash = node.Hash },
        Version = node.Version,
        Disk = node.Disk,
        Health = node.Health,
        CountsAsMargin = node.CountsAsMargin ?? (node.Disk is null || node.Disk.FreeBytes >= node.Disk.ReserveBytes),
        RecoveryWait = node.RecoveryWait,
        LogWriteMs = node.LogWriteMs,
        FailingJobs = node.FailingJobs,
        OvertakenGroups = node.OvertakenGroups,
        RetiredMembers = node.Retired,
        CommitLatency = node.Latency,
        CertificateExpiresAt = node.CertificateExpiresAt,
        Storage = node.Storage,
        IsolatedFrom = node.IsolatedFrom,
        DelaysLateMs = node.DelaysLateMs,
        Peers = JsonSerializer.SerializeToElement(all.Where(peer => peer != node).Select(peer =>
        {
            bool isReached = !node.Unreached.Contains(peer.Id, StringComparison.Ordinal);
            string url = isReached ? $"http://{peer.Id}:9101" : node.UnreachedUrl ?? $"http://{peer.Id}:9101";
            return new { id = peer.Id, url, connected = isReached, problem = isReached ? null : node.Problem };
        })),
        Clock = new ClockSummary
        {
            State = node.ClockState,
            OffsetUs = node.ClockOffsetUs,
            InBound = Math.Abs(node.ClockOffsetUs) <= 100_000,
            TimestampsAheadUs = node.AheadUs,
        },
        Members =
        [
            .. all.Select(each => new ClusterMember
            {
                Id = each.Id, Disk = (each.Id == node.Id ? node.OwnDisk : null) ?? node.MemberDisks,
                Role = each.MemberRole, Host = each.Id, Port = 9101, PeerPort = 10101,
            }),
        ],
    };

    private sealed record NodeAnswer(string Id, string Role)
    {
        public string MemberRole { get; init; } = "voter";

        /// <summary>The disk number of every member, as this node knows it.</summary>
        public string MemberDisks { get; init; } = "current";

        /// <summary>Its own disk number, if that differs.</summary>
        public string? OwnDisk { get; init; }

        public long? LogWriteMs { get; init; }

        public long? DelaysLateMs { get; init; }

        public string? Health { get; init; }

        public bool? CountsAsMargin { get; init; }

        public string? RecoveryWait { get; init; }

        public IReadOnlyList<string>? OvertakenGroups { get; init; }

        public IReadOnlyList<string>? FailingJobs { get; init; }

        public IReadOnlyList<ClusterMember>? Retired { get; init; }

        public CommitLatency? Latency { get; init; }

        public string State { get; init; } = "up";

        public bool IsThere { get; init; } = true;

        public long Commit { get; init; } = 100;

        public long Applied { get; init; } = 100;

        public string Hash { get; init; } = "same";

        public string Version { get; init; } = "0.1.0";

        public string? Leader { get; init; }

        public string ClockState { get; init; } = "following";

        public long ClockOffsetUs { get; init; }

        public long AheadUs { get; init; }

        public DiskStatus? Disk { get; init; }

        public DateTimeOffset? CertificateExpiresAt { get; init; }

        public StorageStatus? Storage { get; init; }

        /// <summary>The ids of the nodes that it gets no connection to.</summary>
        public string Unreached { get; init; } = "";

        /// <summary>Where it looks for them.</summary>
        public string? UnreachedUrl { get; init; }

        /// <summary>Why it does not get there.</summary>
        public string? Problem { get; init; }

        public IReadOnlyList<string>? IsolatedFrom { get; init; }
    }
}
