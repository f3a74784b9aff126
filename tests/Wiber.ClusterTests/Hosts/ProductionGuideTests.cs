using System.Diagnostics;
using System.Net;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Protocol.Api;
using Wiber.Protocol.Processes;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Hosts;

/// <summary>
/// Goal: docs/guides/production.md works as written, and loses no acknowledged message. Method: its code blocks run in order on
/// <see cref="GuideHosts"/> while a team writes and reads, and the test verifies the effect of each. Nodes run as plain processes,
/// because a test must not install services on this machine.
/// </summary>
[Collection(Alone.Name)]
public sealed class ProductionGuideTests(ITestOutputHelper output)
{
    private const string Topic = "shop.orders";

    [NetworkFact]
    public Task The_guide_works_with_the_CLI() => FollowAsync("sh");

    [NetworkFact]
    public Task The_guide_works_with_the_cmdlets() => FollowAsync("powershell");

    internal static async Task<NodeStatus[]> WaitUntilHealthyAsync(GuideHosts hosts)
    {
        IReadOnlyList<NodeConfig> nodes = hosts.Config.Nodes;
        NodeStatus?[] statuses = [];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                statuses = await Task.WhenAll(nodes.Select(node => GetStatusAsync(hosts, node)));
                return statuses.All(status => status is { Role: "leader" or "follower", Leader: not null, ClusterVersion: >= 3 }
                    && status.Leader == statuses[0]!.Leader
                    && status.Members!.Count(member => member.Role == "voter") == nodes.Count
                    && HostedCluster.ConnectedPeers(status).Count == nodes.Count - 1);
            },
            "all nodes to be connected voters",
            () => Task.FromResult(hosts.ReadLogs()));
        return [.. statuses.OfType<NodeStatus>()];
    }

    private static async Task<NodeStatus?> GetStatusAsync(GuideHosts hosts, NodeConfig node)
    {
        try
        {
            using HttpResponseMessage response = await hosts.GetAsync(node, "/v1/status", "login.token");
            return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(WiberJsonContext.Default.NodeStatus);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private static async Task AssertOnAllNodesAsync(GuideHosts hosts, string tokenFile, string topic, HttpStatusCode expected)
    {
        foreach (NodeConfig node in hosts.Config.Nodes)
        {
            using HttpResponseMessage response = await hosts.GetAsync(node, $"/v1/topics/{topic}/messages", tokenFile);
            Assert.Equal((node.Id, expected), (node.Id, response.StatusCode));
        }
    }

    private static int[] CountStarts(GuideHosts hosts) =>
    [
        .. hosts.Config.Nodes.Select(node => File.ReadLines(NodeFiles.ConsoleLog(hosts.ProcessOf(node).Node.DataDirectory))
            .Count(line => line.Contains("log recovered", StringComparison.Ordinal))),
    ];

    private async Task FollowAsync(string language)
    {
        Queue<(string Heading, string Code)> blocks = GuidePage.ReadBlocks("production.md", language);
        await using var hosts = new GuideHosts();
        using var shell = new GuideShell(hosts, language);
        long start = Stopwatch.GetTimestamp();
        async Task RunAsync(string heading, GuideShell terminal)
        {
            (string found, string code) = blocks.Dequeue();
            Assert.Equal(heading, found);
            string printed = await terminal.RunAsync(code);
            output.WriteLine($"## {heading} ({Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s)\n{printed}");
        }

        await RunAsync("Set up", shell);
        await WaitUntilHealthyAsync(hosts);
        await CheckHostCommandsAsync(hosts, shell, language);

        await RunAsync("Give each team a token", shell);
        await using var traffic = new CliTraffic(
            hosts.RunnerOf(GuideHosts.Admin), ["wiber"], ["--token-file", "shop.token"], Topic, hosts.ReadLogs);
        await traffic.StartAsync();
        await AssertOnAllNodesAsync(hosts, "billing.token", Topic, HttpStatusCode.Forbidden);
        await AssertOnAllNodesAsync(hosts, "shop.token", "billing.invoices", HttpStatusCode.Forbidden);

        await RunAsync("Revoke a token", shell);
        await AssertOnAllNodesAsync(hosts, "billing.token", "billing.invoices", HttpStatusCode.Unauthorized);

        int[] starts = CountStarts(hosts);
        await RunAsync("Renew the certificates", shell);
        Assert.All(
            await WaitUntilHealthyAsync(hosts),
            status => Assert.InRange((status.CertificateExpiresAt!.Value - DateTimeOffset.UtcNow).TotalDays, 364, 365));
        Assert.Equal(starts, CountStarts(hosts));

        await hosts.ProcessOf(hosts.Config.FindNode("n2")!).KillAsync();
        await RunAsync("Replace a host", shell);
        await WaitUntilHealthyAsync(hosts);
        await traffic.MeasureResumeAsync();

        starts = CountStarts(hosts);
        await RunAsync("Restart all nodes", shell);
        Assert.Equal(starts.Select(count => count + 1), CountStarts(hosts));
        await traffic.MeasureResumeAsync();

        int beforeBackup = traffic.Acknowledged;
        await RunAsync("Back up", shell);
        await traffic.VerifyAsync();

        foreach (NodeProcess process in hosts.Config.Nodes.Select(hosts.ProcessOf))
        {
            await process.KillAsync();
            Directory.Delete(process.Node.DataDirectory, recursive: true);
        }

        await RunAsync("Restore", shell);
        await WaitUntilHealthyAsync(hosts);
        string[] restored = await traffic.ReadStoredAsync();
        Assert.InRange(restored.Length, beforeBackup, traffic.Acknowledged);
        Assert.Equal(Enumerable.Range(0, restored.Length).Select(number => $"{number}"), restored);
        await AssertOnAllNodesAsync(hosts, "billing.token", "billing.invoices", HttpStatusCode.Unauthorized);

        Task adding = RunAsync("Add a host", shell);
        using var second = new GuideShell(hosts, language);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(adding.IsCompleted || File.Exists(hosts.PathOn(GuideHosts.Admin, "bundles/n4.wiberbundle"))),
            "the bundle");
        await Task.WhenAll(adding, RunAsync("Add a host", second));
        Assert.Equal(4, (await WaitUntilHealthyAsync(hosts)).Length);
        Assert.Empty(blocks);
        output.WriteLine($"{traffic.Acknowledged} messages acknowledged, {beforeBackup} before the backup, {restored.Length} restored");
    }

    /// <summary>A host has no token, and only one of the nodes, under a host name.</summary>
    private static async Task CheckHostCommandsAsync(GuideHosts hosts, GuideShell shell, string language)
    {
        NodeProcess process = hosts.ProcessOf(hosts.Config.FindNode("n3")!);
        await process.StopAsync();

        string printed = await shell.RunAsync(language == "sh"
            ? "ssh c.example.org sh -c 'wiber up && wiber doctor --machine'"
            : "Invoke-Command -HostName c.example.org { Start-WiberCluster -Timeout 60; (Test-WiberCluster -Machine).Message }");

        Assert.Contains("in use by the node", printed, StringComparison.Ordinal);
        Assert.Equal([process.Node.DataDirectory], Directory.GetDirectories(Path.GetDirectoryName(process.Node.DataDirectory)!));
        await WaitUntilHealthyAsync(hosts);
    }
}
