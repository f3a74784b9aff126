using System.Security.Cryptography;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Lifecycle;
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

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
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

        (int stored, _) = await FillAsync();
        await _cluster.WaitForCatchUpAsync();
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
    public async Task A_follower_with_a_small_disk_stops_producers_while_it_can_still_delete()
    {
        await StartWithSmallFollowerAsync();

        (_, WiberApiException rejection) = await FillAsync();
        await _cluster.WaitForCatchUpAsync();
        Assert.Contains("node n3", rejection.Detail, StringComparison.Ordinal);
        Assert.InRange(_disk.FreeBytes, 2L << 20, 16L << 20);

        await DeleteAndResumeAsync();
    }

    [SmallDiskFact]
    public async Task A_follower_whose_archiver_takes_the_free_space_still_stops_producers()
    {
        await StartWithSmallFollowerAsync();
        for (int i = 0; i < 15; i++)
        {
            Assert.Null(await TryPublishAsync(Topic, PayloadBytes));
        }

        // The producers keep trying while the archiver copies these messages.
        await new SpaceReclaim(_cluster.Client, _ => { }).RunAsync(TimeSpan.Zero);
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await FillAsync();
                return (await _cluster.GetStatusesAsync()).Any(status => status is { Node: "n3", Storage.ArchiveBytes: > 2_000_000 });
            },
            "n3 to archive");

        Assert.InRange((await _cluster.Client.GetTopicAsync(Topic)).MessageCount * PayloadBytes, 0, 36L << 20);
        await _cluster.WaitForCatchUpAsync();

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

    private async Task StartWithSmallFollowerAsync()
    {
        await StartAsync(nodes => nodes.Address("n3").DataDirectory, megabytes: 40, TestProfile.Production);
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                string leader = await _cluster.WaitForLeaderAsync();
                if (leader == "n3")
                {
                    await _cluster.Node("n3").StopAsync();
                    await _cluster.Node("n3").StartAsync();
                }

                return leader != "n3";
            },
            "another node to lead");
        await WaitUntilAllNodesWatchAsync("n3");
    }

    /// <summary>Waits until every node has a report of the disk: fills it until all of them report it as full, then frees it.</summary>
    private async Task WaitUntilAllNodesWatchAsync(string id)
    {
        const long insideReserveBytes = 7 << 19;
        string path = Path.Combine(_cluster.Address(id).DataDirectory, "other");
        await using (var other = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0))
        {
            await TestCluster.WaitUntilAsync(
                async () =>
                {
                    // The node allocates and frees space meanwhile, so every round corrects the file's size.
                    long excess = _disk.FreeBytes - insideReserveBytes;
                    other.SetLength(other.Length + Math.Min(excess, 0));
                    await other.WriteAsync(new byte[Math.Clamp(excess, 0, 3 << 20)]);
                    return await AllReportFullAsync(id);
                },
                $"every node to report the full disk of {id}");
        }

        File.Delete(path);
        await TestCluster.WaitUntilAsync(() => AllReportFullAsync(null), "every node to accept producers again");
    }

    private async Task<bool> AllReportFullAsync(string? id) =>
        (await _cluster.GetStatusesAsync()).Count(status => status.Disk!.FullNode == id) == _cluster.Config.Nodes.Count;

    /// <summary>Publishes until every producer is rejected.</summary>
    private async Task<(int Stored, WiberApiException Rejection)> FillAsync()
    {
        int stored = 0;
        WiberApiException[] rejections = await Task.WhenAll(Enumerable.Range(0, Producers).Select(async _ =>
        {
            while (true)
            {
                if (await TryPublishAsync(Topic, PayloadBytes) is { } rejection)
                {
                    return rejection;
                }

                Assert.InRange(Interlocked.Increment(ref stored), 1, 250);
            }
        }));
        return (stored, rejections[0]);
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
