using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Protocol.Api;
using Wiber.Testing.Endurance;
using Wiber.Testing.Networks;
using Wiber.Trials.Endurance.Clients;

namespace Wiber.Trials.Endurance;

/// <summary>The three nodes under test, which are set up and managed with the commands of the production guide.</summary>
internal sealed class EnduranceCluster(Hosts hosts, Recorder recorder) : IAsyncDisposable
{
    /// <summary>The directory of <c>wiber setup</c>.</summary>
    public const string Admin = "admin";

    /// <summary>The directory of the clients, with the team's token as its login.</summary>
    public const string Team = "team";

    /// <summary>Small segments, so that the archive and compaction work all the time.</summary>
    public const string LogSettings = "\n[log]\nsegment_bytes = 1048576\n";

    private const int ClusterVersion = 10;

    private HttpClient? _http;
    private int _lastId;

    /// <summary>The list is replaced and never changed, so other threads can read it.</summary>
    public IReadOnlyList<Member> Members { get; private set; } = [];

    /// <summary>A client with the admin token.</summary>
    public HttpClient Http => _http!;

    /// <summary>The last time at which the leader is known to have had a member that was not a voter.</summary>
    public long LastSawJoinerMs { get; private set; }

    public Task<string> AdminAsync(params string[] arguments) =>
        hosts.RunCliAsync(NodeNetwork.ClientHost, Admin, null, arguments);

    public HttpClient CreateHttpClient(string token) =>
        hosts.Network.CreateHttpClient(hosts.PathOf($"{Admin}/tls/ca.pem"), token);

    /// <param name="program">The node program, or null for this build.</param>
    public async Task StartAsync(string? program)
    {
        foreach (string host in Hosts.OfNodes[..3])
        {
            Members = [.. Members, new Member(hosts, $"n{++_lastId}", host)];
        }

        await AdminAsync(["setup", .. Members.Select(member => NodeNetwork.NameOf(member.Host)), "--kafka"]);
        await File.AppendAllTextAsync(hosts.PathOf($"{Admin}/{ClusterConfig.DefaultFileName}"), LogSettings);
        if (program is not null)
        {
            // Release 0.2.0 has only tokens in files, without patterns.
            WriteLogin(await AdminAsync("token", "create", "early", "--role", "write", "--in-file"));
        }

        await AdminAsync("bundle");
        File.Copy(hosts.PathOf($"{Admin}/tls/ca.pem"), hosts.PathOf($"{Team}/tls/ca.pem"));
        _http = CreateHttpClient(File.ReadAllText(hosts.PathOf($"{Admin}/login.token")).Trim());
        await Task.WhenAll(Members.Select(member => member.InstallAsync(program)));
        await AdminAsync("up");
        DistributeConfig();
        await WaitUntilHealthyAsync();
    }

    /// <summary>Waits until all nodes offer the features of this build.</summary>
    public Task WaitForVersionAsync() => hosts.WaitAsync(
        async () => (await GetStatusesAsync()).All(status => status?.ClusterVersion >= ClusterVersion)
            ? null
            : "the cluster version was not raised");

    /// <summary>Gives the team a token for its own topics and groups, with quotas that it reaches only if their accounting leaks.</summary>
    public async Task CreateTeamTokenAsync()
    {
        await WaitForVersionAsync();
        WriteLogin(await AdminAsync(
            "token", "create", "shop", "--role", "write", "--topic", "shop.*", "--topic", "orders", "--topic", "ledger",
            "--group", "shop-*", "--group", "kafka-*", "--group", "bank", "--transactional-id", "teller-*"));
        await AdminAsync("quotas", "set", "shop", "--connections", "500", "--stored-bytes", "256M", "--publish-rate", "10M");
    }

    /// <summary>Adds a node on the spare host, and removes <paramref name="old"/>, whose host becomes the spare.</summary>
    public async Task ReplaceAsync(Member old)
    {
        var added = new Member(hosts, $"n{++_lastId}", Hosts.OfNodes.Except(Members.Select(member => member.Host)).Single());
        Members = [.. Members, added];
        Task adding = AdminAsync(
            "node", "add", added.Id, "--host", NodeNetwork.NameOf(added.Host), "--port", "9101", "--kafka-port", "9092");
        string bundle = hosts.PathOf($"{Admin}/bundles/{added.Id}.wiberbundle");
        await hosts.WaitAsync(() => adding.IsCompleted || File.Exists(bundle), "wiber node add wrote no bundle");
        await Task.WhenAll(adding, added.InstallAsync());
        await AdminAsync("node", "remove", old.Id);
        Members = [.. Members.Except([old])];
        await old.DisposeAsync();
        DistributeConfig();
    }

    /// <summary>Waits until all members are connected voters that have caught up, and returns the leader.</summary>
    public async Task<Member> WaitUntilHealthyAsync()
    {
        string? leader = null;
        long? committed = null;
        await hosts.WaitAsync(async () =>
        {
            if (Members.FirstOrDefault(member => member.Pid is null) is { } stopped)
            {
                throw new InvalidOperationException($"{stopped.Id} stopped by itself; see logs/{stopped.Id}.log");
            }

            long asked = Recorder.Now;
            NodeStatus?[] statuses = await GetStatusesAsync();
            NodeStatus? leading = statuses.FirstOrDefault(status => status?.Role == "leader");
            LastSawJoinerMs = leading?.Members?.Any(member => member.Role != "voter") == true ? asked : LastSawJoinerMs;
            leader = leading?.Node;
            committed ??= leader is null ? null : statuses.Max(status => status?.CommitIndex);
            return statuses
                .Zip(Members, (status, member) => FindObstacle(status, leader, committed)?.Insert(0, $"{member.Id} "))
                .FirstOrDefault(obstacle => obstacle is not null);
        });
        return Members.Single(member => member.Id == leader);
    }

    public Task<NodeStatus?[]> GetStatusesAsync() => Task.WhenAll(Members.Select(member => GetStatusAsync(member.Url)));

    /// <summary>Returns null if the node does not respond.</summary>
    public async Task<NodeStatus?> GetStatusAsync(Uri node)
    {
        try
        {
            return await Http.GetFromJsonAsync(new Uri(node, "/v1/status"), WiberJsonContext.Default.NodeStatus);
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Records all that one node has of the topics without retention.</summary>
    /// <param name="name">The name of the reader in the records.</param>
    /// <param name="node">The node.</param>
    /// <param name="ackedBefore">The node must have the messages that were acknowledged before this time.</param>
    public async Task ScanAsync(string name, Uri node, long ackedBefore)
    {
        foreach (Load load in (Load[])[Load.Kept, Load.Compacted])
        {
            FetchAnswer? page = null;
            while (page?.Complete != true)
            {
                string start = page is null ? "from=earliest" : $"cursor={Uri.EscapeDataString(page.Cursor!)}";
                var uri = new Uri(node, $"/v1/topics/{load.Topic}/messages?limit=1000&consistency=local&{start}");
                page = (await Http.GetFromJsonAsync(uri, WiberJsonContext.Default.FetchAnswer))!;
                foreach (Message message in page.Messages)
                {
                    recorder.Write(Load.Observe(Observed.Read, name, message));
                }
            }

            recorder.Write(new Observation(ackedBefore, Observed.Scanned, name, load.Topic));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http?.Dispose();
        foreach (Member member in Members)
        {
            await member.DisposeAsync();
        }
    }

    private string? FindObstacle(NodeStatus? status, string? leader, long? committed) => status switch
    {
        null => "does not respond",
        _ when leader is null || status.Leader != leader => "does not follow a leader",
        _ when status.Members?.Count(member => member.Role == "voter") != Members.Count => "does not know all members as voters",
        _ when status.AppliedIndex < committed => "has not caught up",
        { Storage.IsComplete: false } => "has an incomplete archive",
        { DiskFull: true } or { Disk.FullNode: not null } => "reports a full disk",
        { Health: not (null or "ok") } => $"is unhealthy: {status.Health}",
        { Clock.State: "unsynchronized" } => "has not synchronized its clock",

        // Release 0.2.0, which reports no storage, does not track links between followers.
        { Storage: not null } when HostedCluster.ConnectedPeers(status).Count < Members.Count - 1 =>
            $"lacks a link: {status.Peers}",
        _ => null,
    };

    private void WriteLogin(string token) => Hosts.ReplaceFile(hosts.PathOf($"{Team}/login.token"), token);

    private void DistributeConfig()
    {
        string config = File.ReadAllText(hosts.PathOf($"{Admin}/{ClusterConfig.DefaultFileName}"));
        foreach (string directory in Members.Select(member => member.Home).Append(Team))
        {
            Hosts.ReplaceFile(hosts.PathOf($"{directory}/{ClusterConfig.DefaultFileName}"), config);
        }
    }
}
