using System.Diagnostics;
using System.Net.WebSockets;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>
/// Goal: a cluster without tokens serves only the account that started it, and root, on every port. Method: the account daemon starts
/// the nodes and the gateway, and real clients connect as that account, as root and as nobody.
/// </summary>
public sealed class AccountTests : IAsyncLifetime
{
    private const string Root = "0";
    private const string Owner = "1";
    private const string Stranger = "65534";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-accounts-").FullName;
    private readonly int[] _ports = FreePorts.Pick(6);
    private Process? _gateway;
    private bool _isLookupBroken;

    private string Cli => $"{_folder}/bin/wiber";

    private string ConfigPath => $"{_folder}/{ClusterConfig.DefaultFileName}";

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _gateway?.Kill();
        _gateway?.Dispose();
        if (File.Exists(ConfigPath))
        {
            ClusterConfig config = ClusterConfig.Load(ConfigPath);
            await Task.WhenAll(config.Nodes.Select(node => new NodeProcess(config, node).KillAsync()));
        }

        Directory.Delete(_folder, recursive: true);
    }

    [AccountsFact]
    public async Task Every_port_serves_the_owner_and_root_and_tells_another_account_the_remedies()
    {
        NodeConfig node = await StartAsync(nodes: 2, new SecurityOptions());

        foreach ((string command, string served) in ListProbes(node))
        {
            Assert.Contains(served, await RunAsync(Owner, command), StringComparison.Ordinal);
            Assert.Contains(served, await RunAsync(Root, command), StringComparison.Ordinal);
            string rejection = await RunAsync(Stranger, command);
            Assert.Matches("not uid 65534; enable tokens.*, or set allow_local_accounts = true", rejection);
            Assert.DoesNotContain(served, rejection, StringComparison.Ordinal);
        }

        string kafka = $"kcat -b 127.0.0.1:{node.KafkaPort}";
        Assert.Contains("Topic authorization failed", await RunAsync(Stranger, $"echo x | {kafka} -P -t orders"), StringComparison.Ordinal);
        Assert.Contains("allow_local_accounts", await RunAsync(Stranger, $"{kafka} -G group orders -e"), StringComparison.Ordinal);
        Assert.Contains(
            "allow_local_accounts",
            await RunAsync(Stranger, $"{kafka} -L -X security.protocol=sasl_plaintext -X sasl.mechanism=PLAIN -X sasl.username=a -X sasl.password=b"),
            StringComparison.Ordinal);
        Assert.Contains("allow_local_accounts", await RunAsync(Stranger, $"curl -s -X DELETE {node.ClientUri}v1/topics/orders"), StringComparison.Ordinal);
        Assert.Equal("ok\n", await RunAsync(Stranger, $"curl -s {node.ClientUri}healthz"));

        string[] stored = (await RunAsync(Owner, $"{Cli} receive orders")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal([.. Enumerable.Repeat("from-1", 3), .. Enumerable.Repeat("from-0", 3)], stored.Select(line => line.Split(' ')[^1]));
        Assert.Contains("(kafka): this cluster has no tokens", await RunAsync(Owner, $"{Cli} logs n1"), StringComparison.Ordinal);
    }

    [AccountsFact]
    public async Task One_setting_admits_every_account_on_every_port()
    {
        NodeConfig node = await StartAsync(nodes: 1, new SecurityOptions { AllowLocalAccounts = true });

        foreach ((string command, string served) in ListProbes(node))
        {
            Assert.Contains(served, await RunAsync(Stranger, command), StringComparison.Ordinal);
        }
    }

    [AccountsFact]
    public async Task Without_the_lookup_and_a_home_directory_only_the_programs_of_the_owner_and_root_are_served()
    {
        _isLookupBroken = true;
        NodeConfig node = await StartAsync(nodes: 3, new SecurityOptions());
        ClusterConfig config = ClusterConfig.Load(ConfigPath);

        // Without discovery, the followers forward the message to the leader.
        foreach (NodeConfig each in config.Nodes)
        {
            string send = $"WIBER_DISCOVERY=false {Cli} send orders via-{each.Id} --config {each.ClientUri} && echo sent";
            Assert.EndsWith("sent\n", await RunAsync(Owner, send), StringComparison.Ordinal);
            Assert.Contains("allow_local_accounts", await RunAsync(Stranger, send), StringComparison.Ordinal);
        }

        using var client = new WiberClient([node.ClientUri], new WiberClientOptions { CallTimeout = Timeout });
        using WebSocket stream = await client.OpenWebSocketAsync(node.ClientUri, "/v1/topics/orders/stream");
        Assert.Equal(WebSocketState.Open, stream.State);
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async _ => await client.PublishAsync("orders", OutgoingMessage.Text("root"))));

        string[] stored = (await RunAsync(Owner, $"{Cli} receive orders")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(["via-n1", "via-n2", "via-n3", .. Enumerable.Repeat("root", 20)], stored.Select(line => line.Split(' ')[^1]));
        foreach ((string command, string served) in ListProbes(node).Where(probe => !probe.Command.StartsWith(Cli, StringComparison.Ordinal)))
        {
            string rejection = await RunAsync(Owner, command);
            Assert.Matches("account is unknown.*WSL 1.*; enable tokens.*, or set allow_local_accounts = true", rejection);
            Assert.DoesNotContain(served, rejection, StringComparison.Ordinal);
        }

        // Only the file's own mode protects the secret in an open folder.
        string secret = $"{node.DataDirectory}/owner.secret";
        SystemCommand.Run("chmod", "a+rx", config.DataDirectory, node.DataDirectory);
        Assert.Contains("Permission denied", await RunAsync(Stranger, $"LC_ALL=C cat {secret}"), StringComparison.Ordinal);
        Assert.Contains("allow_local_accounts", await RunAsync(Stranger, $"{Cli} topics --config {node.ClientUri}"), StringComparison.Ordinal);

        string report = $"{Cli} doctor &> doctor.txt; {Cli} status --json > status.txt && {Cli} backup all.wiberbackup > /dev/null";
        Assert.Equal($"{secret}\n", await RunAsync(Owner, $"{report} && grep -rlFf {secret} {_folder} --exclude-dir=bin --exclude-dir=node"));
    }

    /// <summary>A command for each port, and what it prints if it is served. Repeated POSTs on one connection take the fast path.</summary>
    private (string Command, string Served)[] ListProbes(NodeConfig node)
    {
        string messages = $"{node.ClientUri}v1/topics/orders/messages";
        return
        [
            ($$"""curl -sL -H 'Content-Type: application/json' -d "{\"payload\":\"from-$UID\"}" {{messages}} {{messages}} {{messages}}""", "\"offset\""),
            ($"curl -s {node.ClientUri}status", "\"n1\""),
            ($"curl -s {node.PeerUri}", "this is the peer port"),
            (Exchange(node.LinePort, "PING"), "PONG"),
            (Exchange(node.ChatPort, """{"type":"login","sender":"ana"}"""), "Welcome"),
            ($"kcat -L -b 127.0.0.1:{node.KafkaPort}", "topic \"orders\""),
            ($"curl -s http://127.0.0.1:{_ports[2]}/", "<html"),
            ($"curl -s http://127.0.0.1:{_ports[2]}/v1/topics", "\"orders\""),
            ($"{Cli} topics --config {node.ClientUri}", "orders"),
        ];

        static string Exchange(int? port, string line) => $"exec 3<> /dev/tcp/127.0.0.1/{port}; echo '{line}' >&3; dd bs=4096 count=1 <&3";
    }

    private async Task<NodeConfig> StartAsync(int nodes, SecurityOptions security)
    {
        NodeConfig[] addresses = FreePorts.PickNodes(nodes);
        addresses = [.. addresses.Select((node, index) => node with { KafkaPort = _ports[3 + index] })];
        addresses[0] = addresses[0] with { LinePort = _ports[0], ChatPort = _ports[1] };
        new ClusterConfig("accounts", ConfigPath, "data", TestTiming.Stable.Raft, addresses) { Security = security }.Save();

        // Other accounts may be unable to read the checkout.
        SystemCommand.Run("cp", "-rL", Path.GetDirectoryName(ProgramRun.Locate("Wiber.Tui", "wiber"))!, $"{_folder}/bin");
        SystemCommand.Run("cp", "-rL", Path.GetDirectoryName(NodeExecutable.Locate())!, $"{_folder}/node");
        SystemCommand.Run("chown", "-R", Owner, _folder);
        SystemCommand.Run("chmod", "-R", "a+rX", _folder);

        Assert.EndsWith("started\n", await StartServerAsync(() => RunAsync(Owner, $"{Cli} up && echo started")), StringComparison.Ordinal);
        string[] gateway = ArgumentsOf(Owner, $"exec {Cli} gateway --port {_ports[2]} > /dev/null");
        _gateway = await StartServerAsync(() => Task.FromResult(Process.Start("setpriv", gateway)));
        await TestCluster.WaitUntilAsync(async () => await RunAsync(Owner, $"curl -s 127.0.0.1:{_ports[2]}/healthz") == "ok\n", "the gateway");
        return ClusterConfig.Load(ConfigPath).Nodes[0];
    }

    private Task<T> StartServerAsync<T>(Func<Task<T>> start) => _isLookupBroken ? HiddenSocketOwners.StartAsync(start) : start();

    private async Task<string> RunAsync(string user, string command)
    {
        ProgramRun run = await ProgramRun.OfAsync("setpriv", ArgumentsOf(user, command), null, Timeout);
        return run.Output + run.Errors;
    }

    private string[] ArgumentsOf(string user, string command) =>
    [
        "--reuid", user, "--regid", user, "--clear-groups",
        "env", "-C", _folder, $"HOME={(_isLookupBroken ? "/nonexistent" : _folder)}", $"WIBER_NODE={_folder}/node/wiber-node", "no_proxy=*",
        "bash", "-c", command,
    ];
}

/// <summary>A test that runs clients under other accounts, which needs root on Linux.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class AccountsFactAttribute : FactAttribute
{
    public AccountsFactAttribute() => Skip = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
        ? new ProgramFactAttribute("setpriv", "curl", "kcat").Skip
        : "needs root on Linux";
}
