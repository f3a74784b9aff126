using System.Runtime.CompilerServices;
using Terminal.Gui.Input;
using Wiber.Client.Api;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: what the user sees, on terminals of three sizes. Method: a made-up cluster goes through a scene, and the whole screen is
/// compared with a file beside this one. With the environment variable WIBER_SCREENS set to "rewrite", the files are written
/// instead, to be read in the difference.
/// </summary>
[Collection(MonitorScreen.Collection)]
public sealed class ScreenTests
{
    private static readonly Dictionary<string, Action<SampleCluster>> Scenes = new()
    {
        ["logs"] = _ => { },
        ["failover"] = cluster => cluster
            .Press('K').Read().Press('y')
            .After(120).Down("n1").Happen(new MonitorEvent.ActionEnded("n1", "n1 killed", false))
            .After(30).Log("n3", "STATE -> PRE-CANDIDATE (term 1): lost connection to n1")
            .After(64).Log("n3", "STATE -> LEADER (term 2): elected by n2, n3")
            .After(10).Up("n3", "leader", 2).Elected("n3", 2, msAgo: 10).Up("n2", "follower", 2),
        ["down"] = cluster => cluster.Down("n1").Down("n2").Down("n3"),
        ["cut"] = cluster => cluster
            .Press('x').Read().Press('y')
            .After(40).Happen(new MonitorEvent.ActionEnded("n1", "n1 is isolated from n2,n3", false))
            .After(400).Log("n2", "STATE -> LEADER (term 2): elected by n2, n3")
            .After(300).Up("n1", "follower", 1, isolatedFrom: ["n2", "n3"]).Up("n2", "leader", 2).Up("n3", "follower", 2)
            .Elected("n2", 2, msAgo: 300, cause: "no heartbeat from n1"),
        ["joined"] = cluster => cluster
            .Happen(new MonitorEvent.NodesKnown([.. new[] { "n1", "n2", "n3", "n4" }.Select(
                id => new KnownNode(id, new Uri($"http://127.0.0.1:910{id[1]}"), IsConfigured: true))]))
            .Up("n4", "learner", 1, applied: 4_000).Log("n4", "log recovered: last index 0, term 0, applied 0, 0 torn bytes cut"),
        ["question"] = cluster => cluster.Down("n1").Press('2').Press('S'),
        ["help"] = cluster => cluster.Press('?'),
        ["commands"] = cluster => cluster.Press(':'),
        ["publish"] = cluster => cluster.Press('p'),
        ["topics"] = cluster => Topics(cluster),
        ["topics-filtered"] = cluster => Topics(cluster).Press('/').Write("ORD"),
        ["topic"] = cluster => Topic(cluster),
        ["message"] = cluster => Topic(cluster).Press(KeyCode.Enter),
        ["groups"] = cluster => cluster.Press('g').Happen(new MonitorEvent.GroupsLoaded(
            cluster.State.LatestRequest, [SampleCluster.Group("audit", 0), SampleCluster.Group("billing", 1_234)])),
        ["queues"] = cluster => Queues(cluster),
        ["queue"] = cluster => Queues(cluster).Press('i').Happen(new MonitorEvent.GroupsLoaded(
            cluster.State.LatestRequest,
            [SampleCluster.Queue("render")],
            new Message { Topic = "orders", Partition = 0, Offset = 10, Timestamp = cluster.State.Now.AddSeconds(-125) })),
        ["jobs"] = cluster => JobListTests.Open(cluster),
        ["job"] = cluster => JobListTests.Open(cluster).Press(KeyCode.Enter),
        ["job-stale"] = cluster => JobListTests.Open(cluster).Press(KeyCode.Enter).Happen(new MonitorEvent.Ticked())
            .Happen(new MonitorEvent.LoadFailed(cluster.State.LatestRequest, JobListTests.Timeout)),
        ["job-cancel"] = cluster => JobListTests.Open(cluster).Press('x'),
        ["problem-lines"] = cluster => Problems(cluster),
        ["problems"] = cluster => Problems(cluster).Press('!'),
        ["schedules"] = cluster => RowActionTests.Open(cluster, 'a'),
        ["dead-letters"] = cluster => RowActionTests.Open(cluster, 'l'),
        ["repeats"] = cluster => cluster.Log(
                "n1",
                "n2 is unreachable | at http://127.0.0.1:10102/: The response ended prematurely. (ResponseEnded)",
                "STATE -> FOLLOWER (term 2): n3 is in term 2",
                "n2 is unreachable | at http://127.0.0.1:10102/: Connection refused",
                "n2 is connected | at http://127.0.0.1:10102/",
                "n2 is unreachable | at http://127.0.0.1:10102/: Connection refused")
            .After(30).Log("n3", "STATE -> LEADER (term 2): elected by n2, n3")
            .After(20).Happen(new MonitorEvent.Told("an event that overtook the log"))
            .Up("n1", "follower", 2).Up("n2", "follower", 2).Up("n3", "leader", 2).Elected("n3", 2, msAgo: 20),
        ["details"] = cluster => cluster.Press('i'),
        ["older-nodes"] = cluster => cluster.Press('r').Down("n3"),
        ["events"] = cluster => cluster.Press('e'),
        ["zoomed-and-filtered"] = cluster => cluster.Press('3', KeyCode.Enter, 'f').Write("leader").Press('T', '/').Write("n1"),
        ["cut-lines"] = cluster => cluster
            .Press('w').Log("n1", "a long line: " + new string('x', 100) + " end").Press(KeyCode.Right),
        ["hostile"] = cluster => cluster.Log(
            "n1",
            new string('x', 1_000_000),
            "tabs\tand \e[2J\e[31mescapes\a and a bell",
            "combining e\u0301\u0301 and 你好世界 and \ud83d\ude00 and \u202eturned"),
    };

    private static readonly string[] LargeScenes = ["logs", "failover", "cut", "joined", "help", "topic", "commands"];

    [Theory]
    [InlineData(80, 24)]
    [InlineData(120, 40)]
    [InlineData(200, 60)]
    public void Every_scene_looks_as_in_its_file(int width, int height)
    {
        using var screen = new MonitorScreen(width, height);

        Assert.All(
            width == 80 ? [.. Scenes.Keys] : LargeScenes,
            scene => ScreenFile.Verify(
                Path.Combine(Folder(), $"{scene}-{width}x{height}.txt"), screen.Play(Scenes[scene]).Text, nameof(ScreenTests)));
    }

    [Theory]
    [InlineData("good", 80)]
    [InlineData("good", 120)]
    [InlineData("bad", 80)]
    [InlineData("bad", 120)]
    public void The_default_views_of_a_night_look_as_in_their_file(string night, int width)
    {
        using var screen = new MonitorScreen(width, 24);

        // Rows that are empty are omitted.
        IEnumerable<string> views = new SampleNight(night == "bad").Views.Select(view =>
            $"# {view.Key}\n{string.Join('\n', screen.Play(view.Value).Text.Split('\n', StringSplitOptions.RemoveEmptyEntries))}\n");

        ScreenFile.Verify(Path.Combine(Folder(), $"{night}-night-{width}.txt"), string.Join('\n', views), nameof(ScreenTests));
    }

    [Fact]
    public void The_guide_shows_a_part_of_a_stored_screen()
    {
        string guide = File.ReadAllText(Path.Combine(Folder(), "../../../../../docs/guides/monitor.md"));
        string screens = File.ReadAllText(Path.Combine(Folder(), "good-night-80.txt"));

        Assert.Contains(guide.Split("```text")[1].Split("```")[0], screens, StringComparison.Ordinal);
    }

    [Fact]
    public void No_size_is_too_small()
    {
        foreach ((int width, int height) in new[] { (1, 1), (3, 2), (10, 5), (20, 8), (39, 11), (79, 7), (300, 3) })
        {
            using var screen = new MonitorScreen(width, height);
            Assert.All(Scenes.Values, scene => Assert.Equal(height * width, screen.Play(scene).Cells.Length));
        }
    }

    [Fact]
    public void Without_more_than_ASCII_everything_is_ASCII()
    {
        using var screen = new MonitorScreen(120, 40, isAscii: true);
        Assert.All(Scenes.Values, scene => Assert.True(System.Text.Ascii.IsValid(screen.Play(scene).Text), screen.Text));
        Assert.True(System.Text.Ascii.IsValid(screen.Press(Key.Esc).Click(" Node ").Text), screen.Text);
    }

    [Fact]
    public void Nine_nodes_have_rows_and_the_one_in_focus_its_log()
    {
        using var screen = new MonitorScreen(cluster: new SampleCluster(9));
        screen.Cluster.Press('9').Log("n9", "the last one");

        Assert.Contains("9 n9", screen.Draw().Text, StringComparison.Ordinal);
        Assert.Contains("the last one", screen.Text, StringComparison.Ordinal);
    }

    private static SampleCluster Problems(SampleCluster cluster) => cluster.Happen(new MonitorEvent.ProblemsFound(
    [
        new(ClusterFinding.Error("Node", "n2", "the node is unhealthy: disk stalled", "Check or replace the disk."), ProblemSubject.Node),
        .. ((string[])["render", "mail", "\e[2J"]).Select(queue =>
            new ClusterProblem(ClusterFinding.Warning("Queue", queue, "the queue has no worker", "Start a worker."), ProblemSubject.Queue)),
    ]));

    private static SampleCluster Queues(SampleCluster cluster) => cluster.Press('Q').Happen(new MonitorEvent.GroupsLoaded(
        cluster.State.LatestRequest, [SampleCluster.Queue("render")]));

    private static SampleCluster Topics(SampleCluster cluster) => cluster.Press('t').Happen(new MonitorEvent.TopicsLoaded(
        cluster.State.LatestRequest, [SampleCluster.Topic("chat", 3), SampleCluster.Topic("orders", 1_200_000, 6) with { HeldBy = "billing" }]));

    private static SampleCluster Topic(SampleCluster cluster)
    {
        Topics(cluster).Press(KeyCode.Enter);
        return cluster
            .Happen(new MonitorEvent.MessagesLoaded(
                cluster.State.LatestRequest,
                new FetchAnswer
                {
                    Messages = [SampleCluster.Message(0, "hello"), SampleCluster.Message(1, "two\nlines")],
                    Cursor = "0-2",
                },
                false))
            .Happen(new MonitorEvent.MessageArrived(cluster.State.LatestRequest, SampleCluster.Message(2, "héllo 你好", null)));
    }

    // The files are read where they are written, next to this one, so that rewriting needs no other place.
    private static string Folder([CallerFilePath] string thisFile = "") =>
        Path.Combine(Path.GetDirectoryName(thisFile)!, "Screens");
}
