using System.Net;
using System.Net.Http.Headers;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.ClusterTests.Security;
using Wiber.Protocol.Processes;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Deploy;

/// <summary>Nodes are reachable from other hosts when their advertised name is not the address to listen on.</summary>
[Collection(Alone.Name)]
public sealed class ContainerTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });

    public void Dispose() => _http.Dispose();

    [NetworkFact]
    public async Task A_node_waits_for_an_address_that_its_machine_gets_late()
    {
        using NodeNetwork network = NodeNetwork.Create(1);
        using var folder = new TemporaryFolder();
        File.WriteAllText(Path.Combine(folder.Path, ClusterConfig.DefaultFileName), """
            [cluster]
            name = "late"
            [security]
            allow_plaintext = true
            [[node]]
            id = "n1"
            host = "192.0.2.1"
            port = 9101
            [[node]]
            id = "n2"
            host = "192.0.2.1"
            listen = "192.0.2.1"
            port = 9102
            """);
        using var first = new HostProcess(network, "n1", folder.Path, [NodeExecutable.Locate(), "--id", "n1"]);
        using var second = new HostProcess(network, "n1", folder.Path, [NodeExecutable.Locate(), "--id", "n2"]);
        await WaitForLogAsync(first, "node[0].host: 192.0.2.1 is not an address of this machine");
        await WaitForLogAsync(second, "node[1].listen: 192.0.2.1 is not an address of this machine");

        SystemCommand.Run(network.ProgramOn("n1", "ip"), "address", "add", "192.0.2.1/32", "dev", "lo");

        ClusterRequest.Submit(ClusterConfig.Load(Path.Combine(folder.Path, ClusterConfig.DefaultFileName)).Nodes[0]);
        await WaitForLogAsync(first, " is connected | ");
        await WaitForLogAsync(second, " is connected | ");

        static Task WaitForLogAsync(HostProcess node, string text) => TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Output.Contains(text, StringComparison.Ordinal)), text, () => Task.FromResult(node.Output));
    }

    [NetworkFact]
    public async Task The_commands_and_environment_of_the_compose_file_form_a_protected_cluster()
    {
        using NodeNetwork network = NodeNetwork.Create(3);
        using var compose = new ComposeProject(network);
        string tokenFile = Path.Combine(compose.VolumeFolder("secrets"), "admin.token");
        Assert.True(await compose.Start("secrets").WaitForExitAsync() == 0, compose.Output);
        string token = File.ReadAllText(tokenFile).Trim();
        Assert.True(await compose.Start("secrets").WaitForExitAsync() == 0, compose.Output);
        Assert.Equal(token, File.ReadAllText(tokenFile).Trim());
        string[] servers = [.. compose.Services.Keys.Where(name => name != "secrets")];
        Assert.Equal(["n1", "n2", "n3", "dashboard"], servers);
        Assert.All(servers, name => Assert.Equal("unless-stopped", compose.Services[name]["restart"]));

        Array.ForEach(servers, name => compose.Start(name));
        foreach (string name in servers)
        {
            await WaitForAsync(new Uri(compose.UrlOf(name), "/healthz"), () => compose.Output);
            Assert.All(compose.ListOf(name, "ports"), port => Assert.StartsWith("127.0.0.1:", port, StringComparison.Ordinal));
            using HttpResponseMessage anonymous = await _http.GetAsync(new Uri(compose.UrlOf(name), "/v1/topics"));
            Assert.Equal(HttpStatusCode.Unauthorized, anonymous.StatusCode);
        }

        Assert.True(await compose.Start("dashboard", "wiber", "send", "t", "hello", "--timeout", "50").WaitForExitAsync() == 0,
            compose.Output);
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        foreach (string name in servers)
        {
            await WaitForAsync(
                new Uri(compose.UrlOf(name), "/v1/topics/t/messages?from=earliest"), () => compose.Output, "hello");
        }

        await TestCluster.WaitUntilAsync(
            async () =>
                (await Task.WhenAll(servers[..3].Select(name => _http.GetStringAsync(new Uri(compose.UrlOf(name), "/metrics")))))
                .Any(page => page.Contains("\nwiber_raft_failure_tolerance 1\n", StringComparison.Ordinal)),
            "a leader that can lose one node");
        Assert.True(
            File.Exists(NodeFiles.Identity(Path.Combine(compose.VolumeFolder("n1"), "n1"))), "the data is not in the volume");

        // Every `docker compose up` runs this service.
        string request = Path.Combine(compose.VolumeFolder("n1"), "n1", "new-cluster");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(!File.Exists(request)), "the request to be deleted");
        Assert.True(await compose.Start("secrets").WaitForExitAsync() == 0, compose.Output);
        Assert.False(File.Exists(request));
    }

    [NetworkFact]
    public async Task A_node_whose_name_is_mapped_to_loopback_in_the_hosts_file_is_reachable()
    {
        using NodeNetwork network = NodeNetwork.Create(2);
        using var folder = new Security.TemporaryFolder();
        NodeConfig[] nodes =
            [.. network.Surroundings.Addresses!.Select(node => node with { Host = NodeNetwork.NameOf(node.Id) })];
        new ClusterConfig("c", Path.Combine(folder.Path, ClusterConfig.DefaultFileName), "data", new RaftOptions(), nodes)
        {
            Security = new SecurityOptions { AllowPlaintext = true },
        }.Save();
        await File.WriteAllTextAsync(Path.Combine(folder.Path, "hosts"), $"127.0.1.1 {nodes[0].Host}\n");

        // The host has its own mount namespace, so the machine's file stays as it is.
        using var node = new HostProcess(
            network, "n1", folder.Path,
            ["sh", "-c", "mount --bind hosts /etc/hosts && exec \"$0\" --id n1", NodeExecutable.Locate()]);

        await WaitForAsync(new Uri($"http://{network.AddressOf("n1")}:{nodes[0].Port}/healthz"), () => node.Output);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Output.Contains("only to the loopback address 127.0.1.1", StringComparison.Ordinal)),
            "a warning");
    }

    [NetworkFact]
    public async Task Listening_on_all_addresses_needs_TLS_even_if_the_advertised_host_is_loopback()
    {
        using NodeNetwork network = NodeNetwork.Create(1);
        using var folder = new Security.TemporaryFolder();
        var settings = new Dictionary<string, string>
        {
            ["WIBER_CLUSTER__NAME"] = "c",
            ["WIBER_NODE__N1__HOST"] = "127.0.0.1",
            ["WIBER_NODE__N1__PORT"] = "9101",
            ["WIBER_NODE__N1__LISTEN"] = "0.0.0.0",
        };

        using var node = new HostProcess(network, "n1", folder.Path, [NodeExecutable.Locate(), "--id", "n1"], settings);

        Assert.Equal(2, await node.WaitForExitAsync());
        Assert.Contains("node[0].listen: 0.0.0.0 is not a loopback address", node.Output, StringComparison.Ordinal);
    }

    private Task WaitForAsync(Uri url, Func<string> describe, string content = "") => TestCluster.WaitUntilAsync(
        async () =>
        {
            try
            {
                return (await _http.GetStringAsync(url)).Contains(content, StringComparison.Ordinal);
            }
            catch (HttpRequestException)
            {
                return false;
            }
        },
        $"a response from {url}",
        () => Task.FromResult(describe()));
}
