using System.Net;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Node.Background.Health;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.NodeTests.Api;

/// <summary>How a node reports its repairs.</summary>
public sealed class RecoveryHealthTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_node_with_an_unreliable_disk_stays_ready_and_is_not_margin_until_the_count_is_deleted()
    {
        string path = Path.Combine(node.Get<NodeConfig>().DataDirectory, RepairHistory.Path);
        DirectoryInfo folder = Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllLinesAsync(
            path, Enumerable.Range(1, 5).Select(hours => $"{DateTimeOffset.UtcNow.AddHours(-hours).ToUnixTimeMilliseconds()}"));

        await WaitForAsync(HealthVerdict.DiskUnreliable);

        using HttpResponseMessage ready = await node.Http.GetAsync("/readyz");
        Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
        Assert.Contains("wiber_health{verdict=\"disk_unreliable\"} 1", await node.Http.GetStringAsync("/metrics"));
        Assert.True(node.Get<NodeHealth>().ReportDisk().IsUnreliable);
        await AssertMarginAsync(counts: false);
        folder.Delete(recursive: true);
        await WaitForAsync(HealthVerdict.Ok);
        await AssertMarginAsync(counts: true);
    }

    [Fact]
    public void A_waiting_node_is_neither_ready_nor_margin()
    {
        NodeHealth waiting = node.Get<NodeHealth>() with { RecoveryWait = () => "entry 7 is corrupt" };

        Assert.Equal(("repairing", false, true), (waiting.Verdict.Code(), waiting.Verdict.IsReady(), waiting.ReportDisk().IsUnreliable));
    }

    /// <summary>The front ends count from the statuses, because they must also work without a leader.</summary>
    private async Task AssertMarginAsync(bool counts)
    {
        NodeStatus status = JsonSerializer.Deserialize(await node.Http.GetStringAsync("/v1/status"), WiberJsonContext.Default.NodeStatus)!;
        Assert.Equal((counts, counts), (node.Get<NodeHealth>().CountsAsMargin, ClusterMargin.Of([status]).WithSpace == 1));
        Assert.Equal(counts, status.CountsAsMargin);
    }

    private Task WaitForAsync(HealthVerdict verdict) =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(node.Get<NodeHealth>().Verdict == verdict), $"the verdict {verdict}");
}
