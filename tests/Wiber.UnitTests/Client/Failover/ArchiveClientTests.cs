using Wiber.Admin.Members;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>How the client handles nodes that lack archived messages, or that miss or do not finish a reclaim.</summary>
public sealed class ArchiveClientTests
{
    [Fact]
    public async Task A_read_moves_to_the_next_node_without_waiting_for_the_repair()
    {
        await using FakeApiNode corrupt = await FakeApiNode.StartAsync((context, _) =>
        {
            context.Response.Headers.RetryAfter = "60";
            return FakeApiNode.ProblemAsync(context, 503, WiberErrorCodes.ArchiveUnavailable);
        });
        await using FakeApiNode intact = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.JsonAsync(context, """{"messages":[],"nextOffset":7}"""));
        using var client = new WiberClient(
            [corrupt.Uri, intact.Uri], new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(30) });

        Assert.Equal(7, (await client.FetchAsync("t", FetchStart.Earliest)).NextOffset);
        Assert.NotEmpty(corrupt.Requests);
    }

    [Fact]
    public async Task A_reclaim_is_requested_once_and_reports_the_freed_bytes()
    {
        int index = 0;
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            return FakeApiNode.JsonAsync(context, context.Request.Method == "POST"
                ? $$"""{"index":{{++index}}}"""
                : $$"""
                    {"node":"n1","role":"leader","term":1,"appliedIndex":{{index}},
                     "storage":{"diskBytes":{{(index > 0 ? 10 : 90)}},"reclaimRequestedIndex":{{index}},
                     "reclaimedIndex":{{index}} } }
                    """);
        });
        using var client = new WiberClient([node.Uri], new WiberClientOptions { StatusTimeout = TimeSpan.FromSeconds(30) });

        IReadOnlyList<NodeReclaim> results = await new SpaceReclaim(client, _ => { }).RunAsync(TimeSpan.FromSeconds(20));

        Assert.Equal([new NodeReclaim("n1", NodeReclaim.Reclaimed, 80, 10, null)], results);
        Assert.Equal(1, index);
    }

    [Fact]
    public void A_node_that_stops_during_a_reclaim_is_awaited_and_then_unfinished()
    {
        ClusterNodeStatus done = Node("n1", new StorageStatus { ReclaimRequestedIndex = 5, ReclaimedIndex = 5 });
        ClusterNodeStatus busy =
            Node("n2", new StorageStatus { ReclaimRequestedIndex = 5, ReclaimedIndex = 4, ReclaimableBytes = 2048 });
        var watch = new ReclaimWatch(Cluster(done, busy, Node("n3", null)), 5);

        watch.Update(Cluster(done, busy, Node("n3", null)), [], TimeSpan.FromMinutes(1));
        Assert.Equal((true, "waiting for n2 (2.0 KiB left)"), (watch.IsWaiting, watch.Progress.Message));
        watch.Update(Cluster(done, Node("n2", null), Node("n3", null)), [], TimeSpan.FromSeconds(65));
        Assert.True(watch.IsWaiting);
        watch.Update(Cluster(done, Node("n2", null), Node("n3", null)), [], TimeSpan.FromMinutes(2));

        Assert.False(watch.IsWaiting);
        Assert.Equal(
            [NodeReclaim.Reclaimed, NodeReclaim.Unfinished, NodeReclaim.Down], watch.Results.Select(node => node.Outcome));
    }

    [Fact]
    public void A_node_that_only_the_leader_hears_from_is_not_reported_as_down()
    {
        ClusterStatus status = Cluster(Node("n1", new StorageStatus { ReclaimedIndex = 5 }), Node("n2", null));
        var watch = new ReclaimWatch(status, 5);

        watch.Update(status, ["n1", "n2"], TimeSpan.FromMinutes(1));
        Assert.Equal((true, NodeReclaim.Unfinished), (watch.IsWaiting, watch.Results[1].Outcome));
        watch.Update(status, ["n1"], TimeSpan.FromMinutes(2));
        Assert.Equal((false, NodeReclaim.Down), (watch.IsWaiting, watch.Results[1].Outcome));
    }

    [Fact]
    public void Fetching_the_archive_is_progress_unless_it_starts_over()
    {
        static NodeStatus Fetched(long bytes) => new()
        {
            Node = "n4",
            Role = "joining",
            Term = 1,
            Storage = new StorageStatus { MissingEntries = 9, FetchedBytes = bytes },
        };

        CatchUpPosition position = default(CatchUpPosition).Next("joining", Fetched(1 << 20));
        Assert.NotEqual(position, position.Next("joining", Fetched(2 << 20)));
        Assert.Equal(position, position.Next("joining", Fetched(0)).Next("joining", Fetched(1 << 20)));
        position = position.Next("joining", Fetched(0), new CatchUpStatus { RemainingBytes = 9 });
        Assert.NotEqual(position, position.Next("joining", Fetched(0), new CatchUpStatus { RemainingBytes = 8 }));
        Assert.Equal(position, position.Next("joining", Fetched(0), new CatchUpStatus { RemainingBytes = 10 }));
        Assert.Equal(
            "n4 is fetching the archive: 1.0 MiB of about 30 MiB",
            Cluster(Node("n1", new StorageStatus { ArchiveBytes = 30 << 20 }), Node("n4", Fetched(1 << 20).Storage))
                .DescribeArchive("n4"));
    }

    private static ClusterStatus Cluster(params ClusterNodeStatus[] nodes) => new() { Nodes = nodes };

    private static ClusterNodeStatus Node(string id, StorageStatus? storage) => new()
    {
        Id = id,
        Url = $"http://{id}:9101",
        State = storage is null ? "down" : "up",
        AppliedIndex = storage is null ? null : 5,
        Storage = storage,
    };
}
