using System.Security.Cryptography;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;
using Wiber.Testing.Disks;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a cluster with a full disk rejects producers, keeps what it acknowledged, and can delete its way out. Method: nodes with
/// default settings on a small file system, which concurrent producers fill with data that does not compress.
/// </summary>
public sealed class DiskReserveTests : IAsyncLifetime
{
    private const string Topic = "large";
    private const int Producers = 8;
    private const int PayloadBytes = 200_000;

    private TestCluster _cluster = null!;
    private SmallDisk _disk = null!;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.KillAllAsync();
            _disk.Dispose();
            await _cluster.DisposeAsync();
        }
    }

    [SmallDiskFact]
    public async Task Nodes_on_one_disk_stop_at_the_reserve_and_can_restart_and_delete_after_another_program_takes_the_rest()
    {
        await StartAsync(nodes => nodes.Config.DataDirectory, megabytes: 120, TestProfile.Local);

        // One measurement grants only part of the headroom, and fast producers can use that up before the next one.
        int stored = 0;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                stored += await FillAsync();
                await _cluster.WaitForCatchUpAsync();
                return _disk.FreeBytes <= 24L << 20;
            },
            "the producers to approach the reserve of 12 MiB");
        Assert.InRange(_disk.FreeBytes, 6L << 20, 40L << 20);

        await _cluster.KillAllAsync();
        _disk.Fill();
        await _cluster.StartAllAsync();
        await _cluster.WaitForLeaderAsync();
        await _cluster.Client.CommitAsync(
            "crew", new GroupCommit { Offsets = [new CommitOffset { Topic = Topic, Partition = 0, Offset = 1 }] });
        Assert.Equal(stored, (await _cluster.Client.GetTopicAsync(Topic)).MessageCount);
        Assert.NotNull(await TryPublishAsync(Topic, 10));

        await DeleteAndResumeAsync();
    }

    [SmallDiskFact]
    public async Task A_voter_with_a_small_disk_falls_behind_and_recovers_after_a_delete()
    {
        await StartAsync(nodes => nodes.Address("n3").DataDirectory, megabytes: 40, TestProfile.Production);
        await TestCluster.WaitUntilAsync(
            async () => (await _cluster.GetStatusesAsync()).Count(status => status.ClusterVersion >= 3) == 3, "the cluster version");

        // A rejection is possible until the leader has a report from each voter.
        for (int i = 0; i < 50; i++)
        {
            await TestCluster.WaitUntilAsync(async () => await TryPublishAsync(Topic, 900_000) is null, "a publish");
        }

        await TestCluster.WaitUntilAsync(
            async () => (await _cluster.GetStatusesAsync()).Any(status => status is { Node: "n3", DiskFull: true }), "n3 to wait");

        await DeleteAndResumeAsync();
    }

    [SmallDiskFact]
    public async Task A_delete_frees_space_after_another_program_has_taken_part_of_the_reserve()
    {
        await StartAsync(nodes => nodes.Config.DataDirectory, megabytes: 120, TestProfile.Local, nodes: 1);
        for (int i = 0; i < 100; i++)
        {
            Assert.Null(await TryPublishAsync(Topic, PayloadBytes));
        }

        // Another program leaves two thirds of the reserve.
        await File.WriteAllBytesAsync(Path.Combine(_cluster.Config.DataDirectory, "other"), new byte[_disk.FreeBytes - (8 << 20)]);
        await FillAsync();

        await DeleteAndResumeAsync();
    }

    private async Task StartAsync(Func<TestCluster, string> folder, int megabytes, TestProfile profile, int nodes = 3)
    {
        _cluster = await TestCluster.StartAsync(
            nodes,
            surroundings: new NodeSurroundings { Prepare = cluster => _disk = SmallDisk.Mount(folder(cluster), megabytes) },
            profile: profile);
        await _cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 1 });
    }

    /// <summary>Publishes until every producer is rejected, and returns the number of stored messages.</summary>
    private async Task<int> FillAsync()
    {
        int stored = 0;
        await Task.WhenAll(Enumerable.Range(0, Producers).Select(async _ =>
        {
            while (await TryPublishAsync(Topic, PayloadBytes) is null)
            {
                Assert.InRange(Interlocked.Increment(ref stored), 1, 250);
            }
        }));
        return stored;
    }

    private async Task DeleteAndResumeAsync()
    {
        await _cluster.Client.DeleteTopicAsync(Topic);
        await TestCluster.WaitUntilAsync(async () => await TryPublishAsync("next", PayloadBytes) is null, "writes to resume");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(_disk.FreeBytes > 20L << 20), "the space to be freed");
        await _cluster.WaitForEqualHashesAsync();
    }

    /// <summary>Returns the rejection, or null if the message was stored. Any other error fails the test.</summary>
    private async Task<WiberApiException?> TryPublishAsync(string topic, int bytes)
    {
        try
        {
            await _cluster.Client.PublishAsync(topic, OutgoingMessage.Binary(RandomNumberGenerator.GetBytes(bytes)));
            return null;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.DiskFull)
        {
            return error;
        }
    }
}
