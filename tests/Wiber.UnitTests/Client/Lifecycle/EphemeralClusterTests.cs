using Wiber.Admin.Configuration;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Configuration;
using Wiber.Node.Host;

namespace Wiber.UnitTests.Client.Lifecycle;

/// <summary>Goal: an ephemeral cluster goes with its process, and no other cluster ever does.</summary>
public sealed class EphemeralClusterTests : IDisposable
{
    /// <summary>Above the highest id that any system gives.</summary>
    private const int NoProcess = int.MaxValue;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ClusterConfig _cluster = EphemeralCluster.Create(nodeCount: 3, isForKafka: true);

    private string Folder => Path.GetDirectoryName(_cluster.FilePath)!;

    public void Dispose()
    {
        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    }

    [Fact]
    public async Task It_is_removed_when_its_process_has_ended()
    {
        await EphemeralWatchdog.WatchAsync(NoProcess, _cluster.FilePath, () => Assert.True(File.Exists(_cluster.FilePath)))
            .WaitAsync(Patience);
        Assert.False(Directory.Exists(Folder));
    }

    [Fact]
    public async Task It_is_watched_until_it_is_removed_in_good_order()
    {
        Task watching = EphemeralWatchdog.WatchAsync(Environment.ProcessId, _cluster.FilePath, () => { });
        await Task.Delay(TimeSpan.FromSeconds(0.5));
        Assert.False(watching.IsCompleted);
        Assert.True(File.Exists(_cluster.FilePath));

        await EphemeralCluster.RemoveAsync(_cluster);
        await watching.WaitAsync(Patience);
    }

    [Fact]
    public async Task Another_cluster_keeps_its_files()
    {
        string file = Path.Combine(Folder, "other.toml");
        new ClusterConfig("orders", file, "data", new RaftOptions(), _cluster.Nodes).Save();

        ArgumentException refusal = await Assert.ThrowsAsync<ArgumentException>(
            () => EphemeralWatchdog.WatchAsync(NoProcess, file, () => { }));

        Assert.Contains("its data will not be deleted", refusal.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(file));
    }
}
