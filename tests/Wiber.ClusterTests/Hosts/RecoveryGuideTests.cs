using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests.Hosts;

/// <summary>
/// Goal: the procedures of recovery.md and growing.md lose nothing, and a cluster is created once. Method: their code blocks run on
/// <see cref="GuideHosts"/> that lose their disks.
/// </summary>
[Collection(Alone.Name)]
public sealed partial class RecoveryGuideTests(ITestOutputHelper output)
{
    private const string LostMajority = "recovery.md#lost-majority";
    private const string Doctor = "wiber doctor || true";

    [NetworkFact]
    public async Task The_procedure_for_a_lost_majority_keeps_everything_that_the_survivor_had()
    {
        await using var hosts = new GuideHosts();
        using var shell = new GuideShell(hosts, "sh");
        await shell.RunAsync(GuidePage.ReadBlocks("production.md", "sh").Peek().Code);
        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);
        await shell.RunAsync("""
            wiber queue create render
            seq 1000 | wiber queue start render >/dev/null
            wiber backup nightly.wiberbackup
            seq 1001 3000 | wiber queue start render >/dev/null
            """);
        await ReadPayloadsAsync(hosts, "n3", "render", count: 3_000);
        await LoseDiskAsync(hosts, "n1");
        await LoseDiskAsync(hosts, "n2");

        Assert.Contains(LostMajority, await RunAsync(shell, Doctor), StringComparison.Ordinal);
        string warnings = await RunAsync(shell, """
            scp nightly.wiberbackup a.example.org:
            ssh a.example.org wiber restore nightly.wiberbackup 2>&1 || echo rejected
            ssh a.example.org rm -r data
            """);
        Assert.Matches($"newer data is in n3 .*{LostMajority}.*\\s+rejected", warnings);

        string[] steps = [.. GuidePage.ReadBlocks("recovery.md", "sh").Where(block => block.Heading == "Lost majority").Select(block => block.Code)];
        Assert.Equal(5, steps.Length);
        AssertShown("Lost majority", await RunAsync(shell, steps[0]));
        foreach (string step in steps[1..])
        {
            Assert.DoesNotContain("newer data", await RunAsync(shell, $"{{\n{step}}} 2>&1"), StringComparison.Ordinal);
        }

        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);
        Assert.Equal(Enumerable.Range(1, 3_000).Select(number => $"{number}"), await ReadPayloadsAsync(hosts, "n1", "render", 3_000));

        warnings = await RunAsync(shell, """
            ssh a.example.org wiber stop n1
            ssh a.example.org mv data data.old
            ssh a.example.org wiber restore nightly.wiberbackup 2>&1 || echo rejected
            """);
        Assert.Matches("newer data is in .*data.old/n1 .*\\s+rejected", warnings);
    }

    [NetworkFact]
    public async Task A_request_for_a_new_cluster_fails_until_the_last_host_has_made_it()
    {
        await using var hosts = new GuideHosts();
        using var shell = new GuideShell(hosts, "sh");
        await shell.RunAsync(GuidePage.ReadBlocks("production.md", "sh").Peek().Code);
        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);
        foreach (string id in (string[])["n1", "n2", "n3"])
        {
            await LoseDiskAsync(hosts, id);
        }

        foreach (string host in (string[])["a.example.org", "b.example.org"])
        {
            string printed = await RunAsync(shell, $"ssh {host} wiber up --new-cluster 2>&1 || echo exit code $?");
            Assert.Matches(@"(?s)no new cluster exists yet.*exit code 3", printed);
        }

        await RunAsync(shell, "ssh c.example.org wiber up --new-cluster --timeout 60");
    }

    [NetworkFact]
    public async Task The_first_host_of_a_cluster_that_grew_never_serves_a_second_one()
    {
        await using var hosts = new GuideHosts();
        using var shell = new GuideShell(hosts, "sh");
        Queue<(string Heading, string Code)> blocks = await GrowAsync(hosts, shell);

        // The marker leads the node to members that its cluster.toml does not list.
        await LoseDiskAsync(hosts, "n1");
        await RunAsync(shell, "ssh a.example.org wiber up");
        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);

        // A restore with the outdated cluster.toml finds them too.
        await RunAsync(shell, "wiber backup nightly.wiberbackup; scp nightly.wiberbackup a.example.org:; wiber send other newer");
        await LoseDiskAsync(hosts, "n1");
        const string Restore = "ssh a.example.org wiber restore nightly.wiberbackup --as replacement --keep-tokens admin";
        Assert.Matches("newer data is in n[23] .*\\s+rejected", await RunAsync(shell, $"{Restore} 2>&1 || echo rejected"));
        await RunAsync(shell, $"{Restore} --accept-loss");
        await RunAsync(shell, "ssh a.example.org wiber start n1");
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(
                File.ReadAllText(hosts.PathOn("a.example.org", "data/n1/logs/console.log"))
                    .Contains("may have newer data", StringComparison.Ordinal)),
            "the restored node to wait");

        // Without a marker, the calls of the members do.
        await RebuildFirstHostAsync(hosts, shell);
        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);

        await RunAsync(shell, "ssh b.example.org wiber stop n2; ssh c.example.org wiber stop n3");
        await RebuildFirstHostAsync(hosts, shell);
        await RunAsync(shell, "ssh a.example.org wiber up; if wiber send orders lost --timeout 3; then false; fi");
        Assert.Contains("belongs to no cluster", File.ReadAllText(hosts.PathOn("a.example.org", "data/n1/logs/console.log")), StringComparison.Ordinal);

        // Only the operator can create a second cluster, and the admin directory rejects it.
        await RunAsync(shell, "ssh a.example.org wiber up --new-cluster");
        await TestCluster.WaitUntilAsync(
            async () => (await RunAsync(shell, Doctor)).Contains("belongs to another cluster", StringComparison.Ordinal), "the second cluster");
        await RunAsync(shell, "ssh b.example.org wiber start n2; ssh c.example.org wiber start n3; wiber send orders after --timeout 60");
        AssertShown("Two clusters", await RunAsync(shell, Doctor));

        await RunAsync(shell, """
            ssh a.example.org wiber stop n1
            ssh a.example.org wiber backup second.wiberbackup --offline --node n1
            ssh a.example.org mv data/n1 data/n1.old
            """);
        await RunAsync(shell, blocks.Dequeue().Code);
        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);
        Assert.Equal(["hello", "after"], await ReadPayloadsAsync(hosts, "n1", "orders", count: 2));
        Assert.Empty(blocks);
    }

    /// <summary>Compares the output in a section of recovery.md, except for its sizes, log positions, times and cluster ids.</summary>
    private static void AssertShown(string heading, string printed)
    {
        string shown = GuidePage.ReadBlocks("recovery.md", "text").Single(block => block.Heading == heading).Code.Trim('…', '\n');
        Assert.Contains(Number().Replace(shown, "N"), Number().Replace(printed, "N"), StringComparison.Ordinal);
    }

    [GeneratedRegex(@"\b[0-9a-f]{16}\b|\b\d+(,\d{3})*")]
    private static partial Regex Number();

    private static async Task LoseDiskAsync(GuideHosts hosts, string id)
    {
        NodeProcess process = hosts.ProcessOf(hosts.Config.FindNode(id)!);
        await process.KillAsync();
        Directory.Delete(process.Node.DataDirectory, recursive: true);
    }

    /// <summary>Waits until one node has that many messages.</summary>
    private static async Task<List<string?>> ReadPayloadsAsync(GuideHosts hosts, string id, string topic, int count)
    {
        NodeConfig node = hosts.Config.FindNode(id)!;
        List<string?> payloads = [];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                using HttpResponseMessage response = await hosts.GetAsync(
                    node, $"/v1/topics/{topic}/messages?offset={payloads.Count}&limit=1000&consistency=local", "login.token");
                if (response.IsSuccessStatusCode)
                {
                    using JsonDocument page = JsonDocument.Parse(await response.Content.ReadAsStringAsync());
                    payloads.AddRange(page.RootElement.GetProperty("messages").EnumerateArray().Select(each => each.GetProperty("payload").ToString()));
                }

                return payloads.Count >= count;
            },
            $"{count} messages on {id}");
        return payloads;
    }

    /// <summary>Follows growing.md, except for the blocks that it returns, which update the older hosts.</summary>
    private async Task<Queue<(string Heading, string Code)>> GrowAsync(GuideHosts hosts, GuideShell shell)
    {
        Queue<(string Heading, string Code)> blocks = GuidePage.ReadBlocks("growing.md", "sh");
        await RunAsync(shell, blocks.Dequeue().Code);
        Task adding = RunAsync(shell, blocks.Dequeue().Code);
        using var second = new GuideShell(hosts, "sh");
        foreach (string id in (string[])["n2", "n3"])
        {
            await TestCluster.WaitUntilAsync(
                () => Task.FromResult(adding.IsCompleted || File.Exists(hosts.PathOn(GuideHosts.Admin, $"bundles/{id}.wiberbundle"))), "the bundle");
            await RunAsync(second, blocks.Dequeue().Code);
        }

        await adding;
        await ProductionGuideTests.WaitUntilHealthyAsync(hosts);
        return blocks;
    }

    private async Task RebuildFirstHostAsync(GuideHosts hosts, GuideShell shell)
    {
        await LoseDiskAsync(hosts, "n1");
        await RunAsync(shell, "ssh a.example.org rm -rf cluster.toml tls wiber-markers login.token; ssh a.example.org wiber install n1.wiberbundle");
    }

    private async Task<string> RunAsync(GuideShell shell, string code)
    {
        string printed = await shell.RunAsync(code);
        output.WriteLine($"{code}\n{printed}");
        return printed;
    }
}
