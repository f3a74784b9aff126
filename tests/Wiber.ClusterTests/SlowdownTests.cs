using System.Diagnostics;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: <c>wiber slow</c> delays and limits replication until <c>wiber heal</c>. Method: two nodes, so that every commit crosses
/// the slowed link. The test asserts only lower bounds on time, which a busy machine cannot break.
/// </summary>
public sealed class SlowdownTests
{
    [Fact]
    public async Task A_slowed_node_delays_commits_and_is_reported_until_it_is_healed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 2, raft: new RaftOptions { ElectionTimeoutMsMin = 2_000, ElectionTimeoutMsMax = 3_000 });
        await PublishAsync(1);

        Assert.Contains("n2 is slowed (200ms, 1mbit)", await RunAsync("slow", "n2", "--delay", "200ms", "--rate", "1mbit"));
        Assert.Contains("n2 is slowed (200ms, 1mbit); run wiber heal n2", await RunAsync("status"));
        Assert.Contains("the node is slowed (200ms, 1mbit)", await RunAsync("doctor"));
        Assert.InRange(await PublishAsync(1), 0.15, double.MaxValue);
        Assert.InRange(await PublishAsync(200_000), 1, double.MaxValue);

        await RunAsync("heal", "n2");
        Assert.Null((await cluster.Client.GetStatusAsync(cluster.Address("n2").ClientUri)).Slowdown);

        async Task<string> RunAsync(params string[] arguments)
        {
            (_, string output, string errors) = await ProgramRun.OfAsync(
                ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, .. cluster.CliOptions], null, TimeSpan.FromMinutes(1));
            return output + errors;
        }

        async Task<double> PublishAsync(int bytes)
        {
            byte[] payload = new byte[bytes];
            Random.Shared.NextBytes(payload);
            var clock = Stopwatch.StartNew();
            await cluster.Client.PublishAsync("t", new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" });
            return clock.Elapsed.TotalSeconds;
        }
    }
}
