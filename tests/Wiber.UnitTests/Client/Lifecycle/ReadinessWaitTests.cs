using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Lifecycle;

/// <summary>The verdict of <c>wiber up</c> on the host of n1, which was already running.</summary>
public sealed class ReadinessWaitTests
{
    [Theory]
    [InlineData("ready down down", true, false)]
    [InlineData("unready ready down", true, true)]
    [InlineData("unready unready unready", true, true)]
    [InlineData("unready down down", true, false)]
    [InlineData("unready unready down", null, false)]
    [InlineData("unready unready unready", false, false)]
    [InlineData("unready ready ready", true, false)]
    [InlineData("unready unready unready", null, false)]
    [InlineData("unready unready unready", true, false, "disk_full")]
    public async Task A_member_must_be_ready_unless_the_caller_can_continue(string states, bool? isMember, bool fails, string? health = null)
    {
        await using FakeApiNode first = await StartAsync(states.Split(' ')[0]);
        await using FakeApiNode second = await StartAsync(states.Split(' ')[1]);
        await using FakeApiNode third = await StartAsync(states.Split(' ')[2]);
        IEnumerable<NodeConfig> nodes = new[] { first.Uri, second.Uri, third.Uri }.Select(
            (address, i) => new NodeConfig { Id = $"n{i + 1}", Host = address.Host, Port = address.Port });
        var config = new ClusterConfig("c", Path.Combine(Path.GetTempPath(), "cluster.toml"), "data", new RaftOptions(), nodes);
        using var client = new WiberClient(config, new WiberClientOptions { StatusTimeout = TimeSpan.FromMinutes(1) });
        ClusterStatus status = StatusOf(isMember, health);
        var deadline = new StartDeadline(TimeSpan.Zero, isFixed: true, TimeProvider.System);

        string[] unready = await new ReadinessWait(config, client, _ => { }).FindUnreadyAsync(
            [new StartedNode(config.Nodes[0], NodeRunState.Up, null)], status, deadline, CancellationToken.None);

        Assert.Equal(fails ? 1 : 0, unready.Length);
    }

    [Theory]
    [InlineData("ready", null, false)]
    [InlineData("unready", "n2", false)]
    [InlineData("unready", null, true)]
    [InlineData("down", null, true)]
    public async Task Only_a_leader_or_a_ready_node_confirms_a_new_cluster(string state, string? leader, bool fails)
    {
        await using FakeApiNode fake = await StartAsync(state);
        var node = new NodeConfig { Id = "n1", Host = fake.Uri.Host, Port = fake.Uri.Port };
        var config = new ClusterConfig("c", Path.Combine(Path.GetTempPath(), "cluster.toml"), "data", new RaftOptions(), [node]);
        using var client = new WiberClient(config, new WiberClientOptions { StatusTimeout = TimeSpan.FromMinutes(1) });

        Exception? error = await Record.ExceptionAsync(() => new ReadinessWait(config, client, _ => { }).RequireClusterAsync(
            [new StartedNode(node, NodeRunState.Down, null)], new ClusterStatus { Leader = leader, Nodes = [] }, CancellationToken.None));

        Assert.Equal(fails ? typeof(TimeoutException) : null, error?.GetType());
    }

    [Theory]
    [InlineData("catching_up", 2, false, 15)]
    [InlineData("catching_up", 1, false, 5)]
    [InlineData("catching_up", 11, false, 5)]
    [InlineData("catching_up", 2, true, 5)]
    [InlineData("rebuilding", 2, false, 5)]
    public void Only_progress_extends_the_default_deadline(string health, long applied, bool isFixed, int seconds)
    {
        var clock = new SecondsClock();
        var deadline = new StartDeadline(TimeSpan.FromSeconds(15), isFixed, clock);
        deadline.Extend(StatusOf(true, health));

        clock.Seconds = 10;
        deadline.Extend(StatusOf(true, health, applied));

        Assert.Equal(TimeSpan.FromSeconds(seconds), deadline.Remaining);
    }

    private static ClusterStatus StatusOf(bool? isMember, string? health, long applied = 1) => new()
    {
        Nodes =
        [
            new ClusterNodeStatus { Id = "n1", Url = "", State = "up", Member = isMember, Health = health, AppliedIndex = applied },
            new ClusterNodeStatus { Id = "n2", Url = "", State = "up", Role = "leader", CommitIndex = 10 * applied },
        ],
    };

    private static Task<FakeApiNode> StartAsync(string state) => FakeApiNode.StartAsync((context, _) =>
    {
        if (state == "down")
        {
            context.Abort();
        }

        return state == "unready" ? FakeApiNode.ProblemAsync(context, 503, "not_ready") : Task.CompletedTask;
    });

    private sealed class SecondsClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
