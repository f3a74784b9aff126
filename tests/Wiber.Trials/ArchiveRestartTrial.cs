using System.Diagnostics;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>Measures how long a killed node with a large archive takes to acknowledge a publish and return its oldest message.</summary>
internal static class ArchiveRestartTrial
{
    private const string Topic = "kept";
    private const int Restarts = 5;

    private static readonly TimeSpan RestartTimeMax = TimeSpan.FromSeconds(1);

    public static async Task<int> RunAsync(int megabytes)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        string id = cluster.NodeIds.Single();
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic });
        OutgoingMessage[] batch = RandomData.CreateMegabyte();
        for (int sent = 0; sent < megabytes; sent++)
        {
            await cluster.Client.PublishBatchAsync(Topic, 0, batch);
        }

        await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromHours(1));
        StorageStatus storage = (await cluster.GetStatusesAsync()).Single().Storage!;
        Console.WriteLine($"{storage.ArchiveBytes:N0} bytes in {storage.ArchiveFiles} archive files, {storage.LogBytes:N0} in the log");

        bool hasPassed = storage.BacklogBytes == 0;
        for (int restart = 0; restart < Restarts; restart++)
        {
            await cluster.Node(id).KillAsync();
            var clock = Stopwatch.StartNew();
            await cluster.Node(id).StartAsync();
            await cluster.Client.PublishAsync(Topic, "after the restart");
            Message oldest = (await cluster.Client.FetchAsync(Topic, FetchStart.At(0), limit: 1)).Messages.Single();
            TimeSpan time = clock.Elapsed;
            hasPassed &= time < RestartTimeMax && oldest.Offset == 0 && oldest.GetText() == Encoding.UTF8.GetString(batch[0].Payload.Span);
            Console.WriteLine($"restart: {time.TotalMilliseconds:N0} ms, {NodeUsage.ResidentBytes(cluster.Node(id)) / 1_000_000} MB resident");
        }

        return hasPassed ? 0 : 1;
    }
}
