using System.Diagnostics;
using Wiber.Benchmarks.Floor;
using Wiber.Benchmarks.Load;

namespace Wiber.Benchmarks.Systems;

/// <summary>Starts servers in a new folder, and removes both after a measurement.</summary>
internal static class TemporaryCluster
{
    /// <summary>Passes the cluster and its cold start, which is the time from starting the servers to the first acknowledgement.</summary>
    public static Task UseAsync(
        IBenchmarkSystem system, int payloadBytes, Func<IBenchmarkCluster, TimeSpan, Task> work, CancellationToken cancellationToken) =>
        InFolderAsync(system.Name, async folder =>
        {
            system.Prepare(folder);
            byte[] payload = Payload.Create(payloadBytes);
            var clock = Stopwatch.StartNew();
            await using IBenchmarkCluster cluster = await system.StartAsync(folder, cancellationToken);
            await using (IBenchmarkTopic topic = await cluster.CreateTopicAsync("first", cancellationToken))
            {
                await Deadline.WaitUntilAsync(
                    () => topic.PublishAsync(payload, cancellationToken), "the first acknowledgement", cancellationToken);
                clock.Stop();
            }

            await work(cluster, clock.Elapsed);
        });

    public static Task UseFloorAsync(Func<FloorCluster, Task> work, CancellationToken cancellationToken) =>
        InFolderAsync(SystemNames.Floor, async folder =>
        {
            using FloorCluster floor = await FloorCluster.StartAsync(folder, cancellationToken);
            await work(floor);
        });

    private static async Task InFolderAsync(string system, Func<string, Task> work)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory($"wiber-benchmark-{system}-");
        try
        {
            await work(folder.FullName);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
