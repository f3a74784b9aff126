using Terminal.Gui.Input;
using Wiber.Client.Processes;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: no keystroke changes the cluster unless the user could see what it would do. Method: text is typed, pasted and typed
/// ahead while the cluster changes, and the effects are inspected.
/// </summary>
[Collection(MonitorScreen.Collection)]
public sealed class SafetyTests
{
    private static readonly MonitorKey[] Changing = [.. KeyTable.All.Where(binding => binding.Command.ChangesCluster())];

    [Theory]
    [InlineData('t')]
    [InlineData('g')]
    [InlineData('e')]
    [InlineData('?')]
    public void Outside_the_log_view_no_key_menu_or_name_acts_on_a_node(char page)
    {
        for (char key = ' '; key <= '~'; key++)
        {
            AssertUnchanged(Unprotected().Press(page, key));
        }

        foreach (MonitorKey binding in Changing.Where(binding => binding.Command != MonitorCommand.Publish))
        {
            SampleCluster cluster = Unprotected().Press(page).Happen(new MonitorEvent.Commanded(binding.Command)).Press(':');
            AssertUnchanged(cluster);
            Assert.DoesNotContain(binding, Assert.IsType<CommandsPage>(cluster.State.Top).Commands);
        }
    }

    [Fact]
    public void Only_the_log_view_marks_a_node_and_hints_at_node_keys()
    {
        using var screen = new MonitorScreen(200, 40);
        Assert.All(["▶1 n1", "K kill"], text => Assert.Contains(text, screen.Text, StringComparison.Ordinal));

        screen.Type("e");
        Assert.All(["▶", "K kill", "Enter open"], text => Assert.DoesNotContain(text, screen.Text, StringComparison.Ordinal));
        Assert.DoesNotContain("Tab field", screen.Type("/").Text, StringComparison.Ordinal);

        Assert.Contains("▶2 n2", screen.Press(Key.Esc).Click("2 n2").Text, StringComparison.Ordinal);
        Assert.Null(screen.Cluster.State.Top);
    }

    [Fact]
    public void Read_only_disables_every_change_and_shows_it()
    {
        using var screen = new MonitorScreen(cluster: SampleCluster.Running(asksFirst: false, isReadOnly: true));
        SampleCluster cluster = screen.Cluster.Down("n2").Down("n3");
        foreach (MonitorKey binding in Changing)
        {
            cluster.Press(binding.Keys[0]).Happen(new MonitorEvent.Commanded(binding.Command));
            Assert.Null(cluster.State.Top);
            Assert.Contains("--read-only", cluster.State.Notes[^1].Text, StringComparison.Ordinal);
        }

        AssertUnchanged(cluster);
        Assert.Contains("READ-ONLY  1/3 up  no majority: data may be stale", screen.Draw().Text, StringComparison.Ordinal);
        Assert.All(["K kill", "p publish", "U starts"], text => Assert.DoesNotContain(text, screen.Text, StringComparison.Ordinal));
        string help = string.Join('\n', Assert.IsType<HelpPage>(cluster.Press('?').State.Top).Lines(80));
        Assert.All(Changing, binding => Assert.DoesNotContain(binding.Help, help, StringComparison.Ordinal));
    }

    [Fact]
    public void Pasted_text_is_not_a_sequence_of_commands()
    {
        using var screen = new MonitorScreen(cluster: SampleCluster.Running(asksFirst: false));

        AssertUnchanged(screen.Paste("Sync\nKy Dy").Cluster);
    }

    [Fact]
    public void A_yes_that_was_typed_ahead_does_not_confirm()
    {
        // The first frame of the prompt is slow, so time passes before it is on the screen.
        SampleCluster cluster = SampleCluster.Running().Press('S').After(5_000).Press('y');
        AssertUnchanged(cluster.Happen(new MonitorEvent.QuestionShown()).After(200).Press('y'));

        Assert.Contains(new Effect.SteerNode(MonitorCommand.StopNode, "n1"), cluster.After(300).Press('y').Effects);
    }

    [Fact]
    public void A_word_that_ends_in_y_does_not_confirm()
    {
        using var screen = new MonitorScreen();
        screen.Type("Sa").Cluster.Read();

        AssertUnchanged(screen.Type("y").Cluster);
    }

    [Fact]
    public void The_header_has_the_whole_warning_about_stale_data_at_80_columns()
    {
        using var screen = new MonitorScreen();

        string header = screen.Play(cluster => cluster.Down("n1").Down("n3")).Text.Split('\n')[0];

        Assert.EndsWith("demo  1/3 up  no majority: data may be stale", header, StringComparison.Ordinal);
    }

    [Fact]
    public void A_prompt_is_repeated_if_the_node_became_the_leader_or_the_majority_would_now_be_lost()
    {
        using var screen = new MonitorScreen();
        SampleCluster cluster = screen.Type("2K").Cluster.Read().Up("n1", "follower", 2).Up("n2", "leader", 2);
        Assert.Contains("Kill n2, the leader?", screen.Type("y").Text, StringComparison.Ordinal);

        cluster.Read().Down("n3");
        Assert.Contains("No majority", screen.Type("y").Text, StringComparison.Ordinal);
        AssertUnchanged(cluster);

        Assert.Contains(new Effect.SteerNode(MonitorCommand.KillNode, "n2"), cluster.Read().Press('y').Effects);
    }

    [Fact]
    public void Confirming_a_suspend_does_not_resume_a_node_that_was_suspended_meanwhile()
    {
        SampleCluster cluster = SampleCluster.Running().Press('2', 'z').Read()
            .Happen(new MonitorEvent.NodePolled("n2", new NodeProcessState(NodeRunState.Suspended, 4711), null));
        AssertUnchanged(cluster.Press('y'));

        Assert.Contains(new Effect.SteerNode(MonitorCommand.SuspendOrResumeNode, "n2", Resumes: true), cluster.Press('z').Effects);
    }

    [Fact]
    public void A_key_for_a_node_that_has_just_left_does_not_act_on_its_neighbour()
    {
        SampleCluster cluster = SampleCluster.Running(asksFirst: false).Press('3');
        cluster.Happen(new MonitorEvent.NodesKnown([.. cluster.State.Nodes.Take(2).Select(node => new KnownNode(node.Id, node.Url, true))]));
        AssertUnchanged(cluster.After(100).Press('K'));

        Assert.Contains(new Effect.SteerNode(MonitorCommand.KillNode, "n2"), cluster.After(1_000).Press('K').Effects);
    }

    /// <summary>A monitor without confirmations, whose selected node is an isolated follower.</summary>
    private static SampleCluster Unprotected() =>
        SampleCluster.Running(asksFirst: false).Up("n2", "follower", 1, isolatedFrom: ["n3"]).Press('2');

    private static void AssertUnchanged(SampleCluster cluster) =>
        Assert.DoesNotContain(cluster.Effects, effect => effect is Effect.SteerNode or Effect.StartAll or Effect.StopAll or Effect.Publish);
}
