using System.Runtime.CompilerServices;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: the five scenes of docs/consensus-lab.md explain themselves without colors. Method: a <see cref="LabCluster"/> plays each scene,
/// and the screens are compared with the files in Screens/Lab. WIBER_SCREENS=rewrite writes the files instead.
/// </summary>
[Collection(MonitorScreen.Collection)]
public sealed class LabTests
{
    private static readonly Dictionary<string, Func<LabCluster, IEnumerable<string>>> Scenes = new()
    {
        ["1-election"] = Election,
        ["2-failover"] = Failover,
        ["3-stale-leader"] = StaleLeader,
        ["4-catch-up"] = CatchUp,
        ["5-wrong-clock"] = WrongClock,
    };

    [Theory]
    [InlineData(80, 24)]
    [InlineData(160, 48)]
    public void Every_scene_looks_as_in_its_transcript(int width, int height) => Assert.All(Scenes, scene =>
    {
        var lab = new LabCluster();
        using var screen = new MonitorScreen(width, height, usesColor: false, cluster: lab.Monitor);
        var steps = new List<string>();
        lab.Monitor.Press('r');
        foreach (string step in scene.Value(lab))
        {
            steps.Add($"# {step}\n{screen.Draw().Draw().Text}");
        }

        lab.Monitor.Press('r');
        steps.Add($"# r: the log panes\n{screen.Draw().Text}");
        ScreenFile.Verify(Path.Combine(Folder(), $"{scene.Key}-{width}x{height}.txt"), string.Join('\n', steps), nameof(LabTests));
    });

    [Fact]
    public void The_lab_shows_parts_of_its_transcripts()
    {
        string page = File.ReadAllText(Path.Combine(Folder(), "../../../../../../docs/consensus-lab.md")).ReplaceLineEndings("\n");
        string screens = string.Concat(Directory.GetFiles(Folder(), "*80x24.txt").Select(File.ReadAllText)).ReplaceLineEndings("\n");

        string[] shown = [.. page.Split("```text").Skip(1).Select(block => block.Split("```")[0])];

        Assert.NotEmpty(shown);
        Assert.All(shown, block => Assert.Contains(block, screens, StringComparison.Ordinal));
    }

    [Fact]
    public void The_end_of_each_log_and_a_conflict_stay_in_view_however_far_apart_they_are()
    {
        var cluster = new SampleCluster();
        Report("n1", "follower", 500, new LogTerm(1, 1));
        Report("n2", "leader", 1_000_000, new LogTerm(1, 1), new LogTerm(2, 100));
        Report("n3", "follower", 7, new LogTerm(1, 1));
        var log = new ReplicatedLog(cluster.State);

        long[] indexes = log.ChooseIndexes(8);

        Assert.Equal([6, 7, 99, 100, 499, 500, 999_999, 1_000_000], indexes);
        Assert.Equal([100, 499, 500], indexes.Where(index => log.Conflicts(cluster.State.Nodes[0].Status!, index)));

        void Report(string node, string role, long last, params LogTerm[] terms) => cluster.Happen(new MonitorEvent.NodePolled(
            node,
            new NodeProcessState(NodeRunState.Up, 1),
            new NodeStatus { Node = node, Role = role, Term = 2, LastLogIndex = last, Raft = new RaftState(false, null, terms, 0, 1, null, 0) }));
    }

    [Fact]
    public void The_events_scroll_and_stay_while_new_ones_arrive()
    {
        var lab = new LabCluster();
        using var screen = new MonitorScreen(cluster: lab.Monitor);
        lab.Monitor.Press('r', KeyCode.Home);

        lab.Press(1, 'K');

        Assert.Contains("n1 starts a pre-vote for term 1", screen.Draw().Text, StringComparison.Ordinal);
        lab.Monitor.Press('G');
        Assert.Contains("n3 follows n2 in term 2", screen.Draw().Text, StringComparison.Ordinal);
        Assert.False(lab.Monitor.Press('q').State is { IsOver: true } or { ShowsRaft: true });
    }

    private static IEnumerable<string> Election(LabCluster lab)
    {
        yield return "n1 has won the first election";
        lab.Press(1, 'x').Wait(2);
        yield return "1 x: without heartbeats, the election timers run down";
        lab.Wait(4);
        yield return "the first node that timed out has won";
    }

    private static IEnumerable<string> Failover(LabCluster lab)
    {
        lab.Send(1, "one").Press(1, 'K').Wait(1);
        yield return "1 K: the followers do not wait for their timers";
    }

    private static IEnumerable<string> StaleLeader(LabCluster lab)
    {
        lab.Send(1, "hello").Press(1, 'x').Send(1, "lost one").Send(1, "lost two").Wait(6);
        yield return "1 x, and two messages to n1: two leaders, and two logs";
        lab.Press(1, 'h').Wait(2);
        yield return "h: n1 discards both messages";
    }

    private static IEnumerable<string> CatchUp(LabCluster lab)
    {
        lab.Press(3, 'K').Send(1, "one").Send(1, "two").Send(1, "three").Wait(1);
        yield return "3 K, and three messages";
        lab.Press(3, 's').Wait(1);
        yield return "s: n3 receives the entries";
        lab.Press(3, 'K').Send(1, "four").Send(1, "five");
        lab.Leader.Compact(lab.Leader.Applied);
        lab.Press(3, 's').Wait(2);
        yield return "the same after n1 has deleted its entries: n3 receives a snapshot";
    }

    private static IEnumerable<string> WrongClock(LabCluster lab)
    {
        lab.Press(1, 'W').Wait(3).Send(1, "on time").Wait(1);
        yield return "1 W: the clock of n1 is reported, and no timer or term changes";
    }

    private static string Folder([CallerFilePath] string thisFile = "") => Path.Combine(Path.GetDirectoryName(thisFile)!, "Screens", "Lab");
}
