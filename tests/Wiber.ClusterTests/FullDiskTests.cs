using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Testing;
using Wiber.Testing.Disks;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a node whose disk is full holds nobody up, and has everything when there is room again. Method: one of three
/// nodes keeps its data on a small file system, which is filled under load and freed again.
/// </summary>
public sealed class FullDiskTests
{
    private const string Node = "n3";
    private const int DiskMegabytes = 48;
    private const int BehindMin = 100;

    [SmallDiskFact]
    public Task A_node_without_room_waits_while_the_others_go_on_and_catches_up() => FillUnderLoadAsync(SmallDisk.Memory, LogOptions.SegmentBytesMin);

    [SmallDiskFact(SmallDisk.Unreserving)]
    public Task So_it_does_where_space_cannot_be_reserved() =>
        FillUnderLoadAsync(SmallDisk.Unreserving, new LogOptions().SegmentBytes);

    [SmallDiskFact(SmallDisk.Unreserving)]
    public async Task A_node_that_is_started_on_a_full_disk_waits_there_and_says_so()
    {
        SmallDisk? disk = null;
        var surroundings = new NodeSurroundings
        {
            Prepare = nodes => disk = SmallDisk.Mount(nodes.Address("n1").DataDirectory, DiskMegabytes, SmallDisk.Unreserving),
        };

        // Without a reserve the node accepts messages until a write fails, as under a quota.
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, log: new LogOptions { ReserveBytes = 0 }, surroundings: surroundings);
        try
        {
            await cluster.Client.PublishAsync("kept", OutgoingMessage.Text("before"));
            disk!.Fill();
            await cluster.Node("n1").KillAsync();
            await cluster.Node("n1").StartAsync();

            // More than the room that the node may have kept for its start.
            OutgoingMessage[] large = [.. Enumerable.Range(0, 7).Select(i => OutgoingMessage.Text(new string((char)('a' + i), 900_000)))];
            Task publishing = cluster.Client.PublishAsync("kept", large);
            await TestCluster.WaitUntilAsync(
                async () => (await cluster.GetStatusesAsync()).Any(status => status.DiskFull is true),
                "the node to say that its disk is full");
            Assert.False(publishing.IsCompleted);

            disk.Free();
            await publishing;
            Assert.Equal(
                ["before", .. large.Select(message => Encoding.UTF8.GetString(message.Payload.Span))],
                (await cluster.ReadAllAsync("n1", "kept")).Select(message => message.GetText()));
            await cluster.WaitForLogAsync("n1", "DISK FULL");
        }
        finally
        {
            await cluster.Node("n1").KillAsync();
            disk?.Dispose();
        }
    }

    private static async Task FillUnderLoadAsync(string kind, int segmentBytes)
    {
        SmallDisk? disk = null;
        var surroundings = new NodeSurroundings
        {
            Prepare = nodes => disk = SmallDisk.Mount(nodes.Address(Node).DataDirectory, DiskMegabytes, kind),
        };
        await using TestCluster cluster = await TestCluster.StartAsync(
            log: new LogOptions { SegmentBytes = segmentBytes }, surroundings: surroundings);
        try
        {
            await using PublishLoad load = PublishLoad.Start(cluster, "full-disk", publishers: 8, messagesPerSecond: 400);
            await load.WaitForMoreAsync(100);
            await KeepFullAsync(disk!, async () =>
            {
                await TestCluster.WaitUntilAsync(() => IsBehindAsync(cluster), $"{Node} to fall behind");
                await load.WaitForMoreAsync(200);
            });

            Assert.Equal(NodeRunState.Up, cluster.Node(Node).GetState().State);
            disk!.Free();
            await cluster.WaitForCatchUpAsync();
            await load.StopAsync();
            await cluster.WaitForEqualHashesAsync();
            IReadOnlyList<Message> messages = await cluster.ReadAllAsync(Node, load.Topic);
            Assert.Empty(HistoryCheck.Find(load.Acknowledged, load.Unknown, messages));
        }
        finally
        {
            await cluster.Node(Node).KillAsync();
            disk?.Dispose();
        }
    }

    /// <summary>Takes the space that the node frees, with which it could keep up with this light load.</summary>
    private static async Task KeepFullAsync(SmallDisk disk, Func<Task> start)
    {
        Task work = start();
        while (!work.IsCompleted)
        {
            disk.Fill();
            await Task.WhenAny(work, Task.Delay(50));
        }

        await work;
    }

    /// <summary>Whether it holds much less than the others, or is down.</summary>
    private static async Task<bool> IsBehindAsync(TestCluster cluster)
    {
        NodeStatus[] statuses = await cluster.GetStatusesAsync();
        long applied = statuses.FirstOrDefault(status => status.Node == Node)?.AppliedIndex ?? 0;
        return statuses.Length > 0 && statuses.Max(status => status.CommitIndex) - applied > BehindMin;
    }
}
