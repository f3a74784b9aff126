using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: keys steer the node in focus, ask where something would be lost, and tell what came of it. Method: keys and events
/// go into the reducer, state and effects are looked at; no process is touched.
/// </summary>
public sealed class SteeringTests
{
    [Fact]
    public void A_node_is_killed_only_after_a_yes()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'K');

        Assert.IsType<QuestionPage>(cluster.State.Top);
        Assert.DoesNotContain(cluster.Effects, effect => effect is Effect.SteerNode);

        cluster.Read().Press('y');

        Assert.Contains(new Effect.SteerNode(MonitorCommand.KillNode, "n2"), cluster.Effects);
        Assert.Null(cluster.State.Top);
        Assert.Equal(NodeActivity.Killing, cluster.State.Find("n2")!.Activity);
    }

    [Fact]
    public void It_is_said_what_will_be_left()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'K');
        Assert.Equal(new Outlook("2 of 3 voters will remain up."), Assert.IsType<QuestionPage>(cluster.State.Top).Outlook);

        cluster.Press('n').Down("n2").Press('3', 'S');
        Assert.False(Assert.IsType<QuestionPage>(cluster.State.Top).Outlook.IsEnough);

        // A node that is cut off is no part of a majority, though it is up.
        cluster = SampleCluster.Running().Up("n2", "follower", 1, isolatedFrom: ["n1", "n3"]).Press('3', 'K');
        Assert.False(Assert.IsType<QuestionPage>(cluster.State.Top).Outlook.IsEnough);
    }

    [Theory]
    [InlineData('n')]
    [InlineData('q')]
    public void Anything_but_yes_does_nothing(char answer)
    {
        SampleCluster cluster = SampleCluster.Running().Press('K', answer);

        Assert.Null(cluster.State.Top);
        Assert.DoesNotContain(cluster.Effects, effect => effect is Effect.SteerNode);
        Assert.False(cluster.State.IsOver);
    }

    [Fact]
    public void A_cluster_to_play_with_is_not_asked_about()
    {
        SampleCluster cluster = SampleCluster.Running(asksFirst: false).Press('K');

        Assert.Contains(new Effect.SteerNode(MonitorCommand.KillNode, "n1"), cluster.Effects);
    }

    [Fact]
    public void The_answer_is_for_the_node_that_was_asked_about()
    {
        SampleCluster cluster = SampleCluster.Running().Press('3', 'S')
            .Happen(new MonitorEvent.NodeChosen(0)).Read().Press('y');

        Assert.Contains(new Effect.SteerNode(MonitorCommand.StopNode, "n3"), cluster.Effects);
    }

    [Fact]
    public void What_makes_no_sense_is_said_and_not_done()
    {
        SampleCluster cluster = SampleCluster.Running().Press('s');
        Assert.Equal("n1 is already running", cluster.State.Notes[^1].Text);

        cluster.Down("n2").Press('2', 'K');
        Assert.Equal("n2 is down; s starts it", cluster.State.Notes[^1].Text);

        cluster.Press('s', 's');
        Assert.Equal("n2 is busy: starting", cluster.State.Notes[^1].Text);
        Assert.Single(cluster.Effects, effect => effect is Effect.SteerNode);
    }

    [Fact]
    public void One_key_halts_a_node_and_lets_it_go_on()
    {
        SampleCluster cluster = SampleCluster.Running(asksFirst: false).Press('2', 'z');
        Assert.Equal(NodeActivity.Suspending, cluster.State.Find("n2")!.Activity);

        cluster.Happen(new MonitorEvent.ActionEnded("n2", "n2 suspended", false))
            .Happen(new MonitorEvent.NodePolled("n2", new NodeProcessState(NodeRunState.Suspended, 4711), null))
            .Press('z');

        Assert.Equal(NodeActivity.Resuming, cluster.State.Find("n2")!.Activity);
        Assert.Equal("kill -CONT 4711", cluster.State.LastCommand!.Shell);
    }

    [Fact]
    public void A_change_of_the_leader_is_told_with_how_long_it_took()
    {
        SampleCluster cluster = SampleCluster.Running(asksFirst: false).Press('1', 'K')
            .After(500).Elected("n3", 2, msAgo: 286);

        Assert.Equal("n3 leads in term 2, 214 ms after the kill of n1: lost connection to n1", cluster.State.Notes[^1].Text);
    }

    [Fact]
    public void A_leader_that_is_killed_right_after_the_start_is_told_about_too()
    {
        SampleCluster cluster = new SampleCluster(asksFirst: false).Up("n1", "leader", 1).Press('K')
            .Elected("n1", 1).After(200).Elected("n2", 2);

        Assert.Equal("n2 leads in term 2, 200 ms after the kill of n1: lost connection to n1", cluster.State.Notes[^1].Text);
    }

    [Fact]
    public void A_failure_that_is_noticed_after_the_election_is_listed_before_it()
    {
        SampleCluster cluster = SampleCluster.Running().Elected("n2", 2, msAgo: 300).After(200).Down("n1");

        Assert.Equal(["n1 is down", "n2 leads in term 2: lost connection to n1"], cluster.State.Notes.TakeLast(2).Select(note => note.Text));
    }

    [Fact]
    public void Earlier_elections_are_listed_by_time_whichever_record_is_read_first()
    {
        SampleCluster cluster = new SampleCluster().Elected("n1", 3, msAgo: 100).Elected("n2", 2, msAgo: 900);

        Assert.Equal([2, 3], cluster.State.Notes.Select(note => note.Event!.Term));
        Assert.Equal(3, cluster.State.LeaderNote!.Event!.Term);
    }

    [Fact]
    public void A_log_line_does_not_change_the_leader()
    {
        var cluster = new SampleCluster();
        int before = cluster.State.Notes.Count;

        cluster.Log("n2", "STATE -> LEADER (term 7): won the election with 2 of 3 votes");

        Assert.Equal(before, cluster.State.Notes.Count);
    }

    [Fact]
    public void The_line_that_does_the_same_is_copied_and_shown()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'K', 'c');
        Assert.Contains(new Effect.Copy("wiber kill n2"), cluster.Effects);

        cluster.Press('C', 'n');
        Assert.Contains(new Effect.Copy("Stop-WiberNode n2 -Force"), cluster.Effects);
        Assert.Equal("copied: Stop-WiberNode n2 -Force", cluster.State.Notes[^1].Text);
    }

    [Fact]
    public void Leaving_goes_one_step_at_a_time()
    {
        SampleCluster cluster = SampleCluster.Running().Press('t', 'p').Press(KeyCode.Escape);
        Assert.IsType<TopicsPage>(cluster.State.Top);

        cluster.Press('q');
        Assert.False(cluster.State.IsOver);

        cluster.Press('q');
        Assert.True(cluster.State.IsOver);
    }

    [Fact]
    public void A_leader_is_cut_off_after_a_yes_and_the_next_one_is_told_with_how_long_it_took()
    {
        SampleCluster cluster = SampleCluster.Running().Press('1', 'x');
        Assert.Equal("Isolate n1, the leader?", Assert.IsType<QuestionPage>(cluster.State.Top).Question);

        cluster.Read().Press('y');
        Assert.Contains(new Effect.SteerNode(MonitorCommand.CutNode, "n1"), cluster.Effects);
        Assert.Equal(("wiber cut n1", "Disconnect-WiberNode n1"), Texts(cluster));
        cluster.After(10).Happen(new MonitorEvent.ActionEnded("n1", "n1 is isolated from n2,n3", false))
            .After(10).Up("n1", "leader", 1, isolatedFrom: ["n2", "n3"])
            .After(500).Elected("n2", 2, cause: "no heartbeat from n1");
        Assert.Equal("n2 leads in term 2, 520 ms after the isolation of n1: no heartbeat from n1", cluster.State.Notes[^1].Text);

        // The cut was told when it was made; that it is seen afterwards is no news.
        Assert.Single(cluster.State.Notes, note => note.Text.Contains("isolated from", StringComparison.Ordinal));
    }

    [Fact]
    public void Slowing_a_node_needs_confirmation_and_does_not_count_as_losing_it()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'd');
        Assert.Equal("3 of 3 voters will remain up.", Assert.IsType<QuestionPage>(cluster.State.Top).Outlook.Text);

        cluster.Read().Press('y');
        Assert.Contains(new Effect.SteerNode(MonitorCommand.SlowNode, "n2"), cluster.Effects);
        Assert.Equal(("wiber slow n2 --delay 100ms --rate 10mbit", "Limit-WiberNode n2 -Delay 100ms -Rate 10mbit"), Texts(cluster));
    }

    [Fact]
    public void Learners_do_not_count_toward_the_majority()
    {
        SampleCluster cluster = new SampleCluster(5).Up("n1", "leader", 1).Up("n2", "follower", 1).Up("n4", "learner", 1).Up("n5", "learner", 1);

        Assert.False(cluster.State.Without("n2").IsEnough);
        Assert.True(cluster.Down("n5").State.Without("n4").IsEnough);
    }

    [Fact]
    public void An_unhealthy_node_has_a_reason_and_does_not_count_toward_the_majority()
    {
        SampleCluster cluster = SampleCluster.Running().Up("n2", "follower", 1, health: "disk_stalled").Up("n3", "follower", 1, health: "ok");

        Assert.Equal("disk stalled", cluster.State.Find("n2")!.HealthReason);
        Assert.False(cluster.State.Without("n1").IsEnough);
    }

    [Fact]
    public void A_remote_node_that_returns_a_reason_instead_of_its_status_is_not_down()
    {
        SampleCluster cluster = SampleCluster.Running()
            .Happen(new MonitorEvent.NodePolled("n2", new(NodeRunState.Down, null), null, IsUnusable: true));

        Assert.True(cluster.State.Find("n2") is { Run: NodeRunState.Up, HealthReason: "not ready" });
        Assert.False(cluster.State.Without("n1").IsEnough);
    }

    [Fact]
    public void Skewing_a_clock_needs_confirmation_and_can_be_healed()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'W').Read().Press('y');
        Assert.Contains(new Effect.SteerNode(MonitorCommand.SkewNode, "n2"), cluster.Effects);
        Assert.Equal(("wiber skew n2 --ahead 1m", "Set-WiberClock n2 -Ahead 1m"), Texts(cluster));

        cluster = SampleCluster.Running().Up("n3", "follower", 1, clockSkewMs: -5_000);
        Assert.Equal("the clock of n3 is 5s behind", cluster.State.Notes[^1].Text);
        Assert.Contains(new Effect.SteerNode(MonitorCommand.HealNode, "n3"), cluster.Press('3', 'h').Effects);
    }

    [Fact]
    public void A_slowdown_from_elsewhere_is_reported_and_can_be_healed()
    {
        SampleCluster cluster = SampleCluster.Running().Up("n2", "follower", 1, slowdown: new() { LinkBitsPerSecond = 1_500_000 });
        Assert.Equal("n2 is slowed (1500kbit)", cluster.State.Notes[^1].Text);
        Assert.Contains(new Effect.SteerNode(MonitorCommand.HealNode, "n2"), cluster.Press('2', 'h').Effects);
    }

    [Fact]
    public void A_node_that_is_cut_off_is_healed_without_a_question_and_one_that_is_not_has_nothing_to_heal()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'h');
        Assert.Equal("n2 is not isolated, slowed or skewed, so there is nothing to heal", cluster.State.Notes[^1].Text);

        cluster.Up("n2", "follower", 1, isolatedFrom: ["n1"]);
        Assert.Equal("n2 is isolated from n1", cluster.State.Notes[^1].Text);
        cluster.Press('h');
        Assert.Contains(new Effect.SteerNode(MonitorCommand.HealNode, "n2"), cluster.Effects);
        Assert.Equal(("wiber heal n2", "Connect-WiberNode n2"), Texts(cluster));

        cluster.Happen(new MonitorEvent.ActionEnded("n2", "n2 is reconnected", false)).Down("n2").Press('x');
        Assert.Equal("n2 is not responding", cluster.State.Notes[^1].Text);
    }

    [Fact]
    public void A_node_that_another_cluster_toml_names_is_not_steered_from_here()
    {
        SampleCluster cluster = Know(SampleCluster.Running(), "n1", "n2", "n3", "other").Up("other", "follower", 1).Press('4', 'K');
        Assert.Equal("other is not in cluster.toml; control it from its own host", cluster.State.Notes[^1].Text);
        Assert.Null(cluster.State.Top);
    }

    [Fact]
    public void Nodes_come_and_go_and_the_one_in_focus_stays_in_focus()
    {
        SampleCluster cluster = Know(SampleCluster.Running().Press('3'), "n0", "n2", "n3");
        Assert.Equal(["n0", "n2", "n3"], cluster.State.Nodes.Select(node => node.Id));
        Assert.Equal("n3", cluster.State.Focused.Id);
        Assert.Equal(4_709, cluster.State.Focused.AppliedIndex);
        Assert.Equal(
            ["n1 was removed from the cluster", "n0 was added to cluster.toml"],
            cluster.State.Notes.TakeLast(2).Select(note => note.Text));
        cluster.Log("n0", "a line").Press('K');
        Assert.Equal(1, cluster.State.Find("n0")!.Log.End);

        // The node that was asked about goes while the question stands.
        Know(cluster, "n0").Press('y');
        Assert.Null(cluster.State.Top);
        Assert.Equal("n3 is no longer in the cluster", cluster.State.Notes[^1].Text);
        Assert.Equal("n0", cluster.State.Focused.Id);
        Assert.DoesNotContain(cluster.Effects, effect => effect is Effect.SteerNode);
    }

    [Fact]
    public void A_lag_is_what_the_leader_says_and_not_that_two_nodes_were_asked_at_different_moments()
    {
        var cluster = new SampleCluster();
        cluster.Up("n1", "leader", 1, commit: 900, applied: 900, matches: new() { ["n2"] = 900, ["n3"] = 850 })
            .Up("n2", "follower", 1, commit: 700, applied: 690)
            .Up("n3", "follower", 1, commit: 850, applied: 850);
        Assert.Equal([0, 10, 50], cluster.State.Nodes.Select(cluster.State.LagOf));

        // Of n3 the leader has heard nothing yet.
        cluster.Up("n1", "leader", 2, commit: 900, applied: 900, matches: new() { ["n2"] = 900, ["n3"] = 0 });
        Assert.Equal([0, 10, 50], cluster.State.Nodes.Select(cluster.State.LagOf));

        // Without a leader, what the nodes say is all there is.
        cluster.Up("n1", "follower", 1, commit: 900, applied: 900);
        Assert.Equal([0, 210, 50], cluster.State.Nodes.Select(cluster.State.LagOf));
    }

    [Theory]
    [InlineData("""[{"id":"n2","matchIndex":0}]""", null)]
    [InlineData("""[{"id":"n2","matchIndex":0,"lagBytes":4096}]""", 900L)]
    [InlineData("""[{"id":"n2","matchIndex":850}]""", 50L)]
    public void The_entries_that_a_follower_lacks_are_unknown_until_a_new_leader_has_probed_it(string peers, long? missing)
    {
        SampleCluster cluster = new SampleCluster().Up("n1", "leader", 1, commit: 900, matches: new() { ["n2"] = 900 });
        NodeStatus elected = cluster.State.Nodes[0].Status! with { Term = 2, Peers = JsonElement.Parse(peers) };

        cluster.Happen(new MonitorEvent.NodePolled("n1", new NodeProcessState(NodeRunState.Up, null), elected));

        Assert.Equal(missing, cluster.State.Nodes[1].Missing);
    }

    private static SampleCluster Know(SampleCluster cluster, params string[] nodes) => cluster.Happen(new MonitorEvent.NodesKnown(
        [.. nodes.Select((id, i) => new KnownNode(id, new Uri($"http://127.0.0.1:{9101 + i}"), id[0] == 'n'))]));

    private static (string, string) Texts(SampleCluster cluster) =>
        (cluster.State.LastCommand!.Shell, cluster.State.LastCommand.Cmdlet);
}
