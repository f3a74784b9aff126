using Wiber.Client;
using Wiber.Client.Backups;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Host;

/// <summary>The operator of a restore decides whether the schedules run.</summary>
public sealed class RestoredSchedulesTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_replacement_runs_the_schedules_and_a_copy_pauses_them()
    {
        string backup = Path.Combine(Path.GetDirectoryName(node.Cluster.FilePath)!, "schedules.wiberbackup");
        using (var client = new WiberClient(node.Cluster, LongTimeouts.Client))
        {
            await client.CreateScheduleAsync("a", "@yearly", "t", "x");
            await client.CreateScheduleAsync("b", "@yearly", "t", "x", new() { Paused = true });
            await client.CreateScheduleAsync("c", "@yearly", "t", "x");
        }

        await File.WriteAllBytesAsync(backup, await node.Http.GetByteArrayAsync("/v1/backup"));
        Assert.Matches("--as replacement.*--as copy", await node.RejectRestoreAsync(backup, new()));
        foreach (bool pauses in (bool[])[false, true])
        {
            await node.RestartAsync(keepsData: false, backup, new() { As = pauses ? RestoreMode.Copy : RestoreMode.Replacement });

            using var client = new WiberClient(node.Cluster, LongTimeouts.Client);
            Assert.Equal([pauses, true, pauses], (await client.GetSchedulesAsync()).Select(each => each.Paused));
            Assert.Matches(pauses ? "has paused .*: a, c;" : "run when .*: a, c$", node.RestoreWarnings[^1]);
        }
    }
}
