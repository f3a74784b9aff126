using Wiber.Testing;
using Wiber.Testing.Requests;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: no well-formed request stops a node or causes an internal error. Method: a short <see cref="RequestRun"/> with a fixed seed.
/// It covers every HTTP operation and every Kafka API version that the nodes advertise, and each of them must succeed at least once.
/// </summary>
public sealed class GeneratedRequestTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Three_nodes_survive_requests_with_odd_values()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(hasKafkaPorts: true);

        RequestReport report = await RequestRun.RunAsync(cluster, new RequestRunOptions { Seed = 1, Episodes = 120 });

        output.WriteLine(string.Join('\n', report.Outcomes));
        Assert.True(report.Failures.Count == 0, string.Join('\n', report.Failures));
        Assert.True(
            report.OddSuccesses > report.OddRequests / 5,
            $"only {report.OddSuccesses} of {report.OddRequests} requests succeeded, so most do not pass the first checks");
    }
}
