using Wiber.Client;
using Wiber.UnitTests.Api.OpenApi;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Host;

/// <summary>A restore names the schedules that will run, and can pause them.</summary>
public sealed class RestoredSchedulesTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_restore_names_the_active_schedules_and_pauses_them_on_request()
    {
        string backup = Path.Combine(Path.GetDirectoryName(node.Cluster.FilePath)!, "schedules.wiberbackup");
        using (var client = new WiberClient(node.Cluster, LongTimeouts.Client))
        {
            await client.CreateScheduleAsync("a", "@yearly", "t", "x");
            await client.CreateScheduleAsync("b", "@yearly", "t", "x", new() { Paused = true });
            await client.CreateScheduleAsync("c", "@yearly", "t", "x");
        }

        await File.WriteAllBytesAsync(backup, await node.Http.GetByteArrayAsync("/v1/backup"));
        foreach (bool pauses in (bool[])[false, true])
        {
            await node.RestartAsync(keepsData: false, backup, pauses);

            using var client = new WiberClient(node.Cluster, LongTimeouts.Client);
            Assert.Equal([pauses, true, pauses], (await client.GetSchedulesAsync()).Select(each => each.Paused));
            Assert.Matches(pauses ? "has paused .*: a, c;" : "run when .*: a, c;", node.RestoreWarnings[^1]);
        }
    }
}
