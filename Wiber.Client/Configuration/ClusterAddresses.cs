using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Configuration;

/// <summary>Works with a cluster that is specified by node addresses instead of a cluster.toml.</summary>
internal static class ClusterAddresses
{
    /// <summary>The environment variable with the only cluster that clients accept at the addresses of WIBER_CONFIG.</summary>
    internal const string IdVariable = "WIBER_CLUSTER_ID";

    private const int DefaultPort = 9101;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Parses comma-separated addresses such as <c>https://a:9101,https://b:9101</c>. Each may have a path prefix. An address with
    /// neither a port nor a prefix uses port 9101.
    /// </summary>
    /// <returns>False if the text does not begin with http:// or https://, and so is a path.</returns>
    /// <exception cref="ClusterConfigException">An address is invalid.</exception>
    public static bool TryParse(string? text, [NotNullWhen(true)] out IReadOnlyList<Uri>? addresses)
    {
        addresses = null;
        if (text is null || !(text.StartsWith("http://", StringComparison.OrdinalIgnoreCase)
            || text.StartsWith("https://", StringComparison.OrdinalIgnoreCase)))
        {
            return false;
        }

        var found = new List<Uri>();
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            found.Add(ParseAddress(part) ?? throw new ClusterConfigException(
                part, null, null, "not a node address; specify addresses such as https://a:9101,https://b:9101"));
        }

        addresses = found;
        return true;
    }

    /// <summary>
    /// Asks the nodes for the cluster's name and members, and returns a configuration that has only these. Its nodes have no
    /// files on this machine. See <see cref="ClusterConfig.Addresses"/>.
    /// </summary>
    /// <param name="addresses">The base addresses of some or all nodes.</param>
    /// <param name="options">The client options, or null to use the defaults.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">No node responded, or the nodes rejected the client.</exception>
    /// <exception cref="ClusterConfigException">The addresses belong to different clusters.</exception>
    public static async Task<ClusterConfig> DiscoverAsync(
        IReadOnlyList<Uri> addresses, WiberClientOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        options ??= new WiberClientOptions();
        using var client = new WiberClient(addresses, options);
        (Uri Address, NodeStatus Status)[] responses =
            await QueryAsync(client, addresses, options, cancellationToken).ConfigureAwait(false);
        string text = Format(addresses);
        string[] names = [.. responses.Select(each => each.Status.Cluster ?? "wiber").Distinct()];
        if (names is not [var name])
        {
            throw new ClusterConfigException(
                text, null, null, $"the addresses belong to different clusters: {string.Join(", ", names)}");
        }

        // No directory has this name, so nothing on this machine is mistaken for a node's files.
        string nowhere = Path.Combine(Path.GetTempPath(), $"wiber-remote-{Guid.NewGuid():N}");
        bool hasToken = !string.IsNullOrEmpty(options.Token ?? ApiToken.FromEnvironment(options.BaseDirectory, out _));
        IEnumerable<NodeConfig> members = (responses.MaxBy(each => each.Status.CommitIndex).Status.Members ?? [])
            .Select(member => ToNode(member, addresses));

        // Clients reach an advertised address through the specified ones. Without a view of the cluster, they use the one that worked.
        IEnumerable<NodeConfig> responders = responses.Select(each =>
            ToNode(each.Status.Node, each.Address.IdnHost, each.Address.Port, [each.Address]) with { PathPrefix = each.Address.AbsolutePath });
        IEnumerable<NodeConfig> nodes = client.View is null ? responders.Concat(members) : members.Concat(responders);
        var security = new SecurityOptions { Tokens = hasToken ? Path.Combine(nowhere, "tokens") : null };
        return Create(name, nowhere, addresses, nodes, security, client.View);
    }

    /// <summary>Returns a discovered configuration that has been updated after a membership change.</summary>
    /// <param name="config">The result of <see cref="DiscoverAsync"/>.</param>
    /// <param name="members">The current members. Nodes that are already known keep their addresses.</param>
    public static ClusterConfig WithMembers(ClusterConfig config, IReadOnlyList<ClusterMember> members)
    {
        ArgumentNullException.ThrowIfNull(config);
        IReadOnlyList<Uri> addresses = config.Addresses
            ?? throw new ArgumentException("the configuration was read from a file", nameof(config));
        IEnumerable<NodeConfig> nodes = members.Select(member => config.FindNode(member.Id) ?? ToNode(member, addresses));
        ClusterView? view = config.View is not { } known ? null : known with
        {
            Members = [.. members.Select(member => (member.Id, member.Url ?? ToNode(member, addresses).ClientUri))],
        };
        return Create(config.Name, config.DataDirectory, addresses, nodes, config.Security, view);
    }

    /// <summary>Returns the cluster that an installed worker and its jobs expect at the worker's addresses; otherwise null.</summary>
    internal static string? FindRequiredCluster(IEnumerable<Uri> addresses) =>
        Environment.GetEnvironmentVariable(IdVariable) is { Length: > 0 } id
        && Environment.GetEnvironmentVariable(ClusterConfig.PathVariable) == Format(addresses)
            ? id
            : null;

    /// <summary>Queries all addresses, and retries until one responds or the call times out.</summary>
    private static async Task<(Uri Address, NodeStatus Status)[]> QueryAsync(
        WiberClient client, IReadOnlyList<Uri> addresses, WiberClientOptions options, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            Task<NodeStatus>[] requests = [.. addresses.Select(address => client.GetStatusAsync(address, cancellationToken))];
            await Task.WhenAll((Task[])requests).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (requests.Select(request => request.Exception?.InnerException).OfType<WiberApiException>()
                .FirstOrDefault(error => error.Code == WiberErrorCodes.OtherCluster) is { } other)
            {
                string reason = FindRequiredCluster(addresses) is null ? "the addresses belong to different clusters" : IdVariable;
                throw new ClusterConfigException(Format(addresses), null, null, $"{reason}: {other.Detail}");
            }

            if (requests.Any(request => request.IsCompletedSuccessfully))
            {
                return [.. addresses.Zip(requests).Where(each => each.Second.IsCompletedSuccessfully)
                    .Select(each => (each.First, each.Second.Result))];
            }

            // A rejected token or certificate explains more than a node that is down.
            Exception[] errors = [.. requests.Select(request => request.Exception!.InnerException!)];
            Exception? rejection = errors.FirstOrDefault(error => error is not WiberApiException { IsTransient: true });
            if (rejection is not null || Stopwatch.GetElapsedTime(start) >= options.CallTimeout)
            {
                throw rejection ?? Array.Find(errors, error => error is WiberApiException { Code: "not_ready" }) ?? errors[0];
            }

            await Task.Delay(RetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    internal static ClusterConfig Create(
        string name, string folder, IReadOnlyList<Uri> addresses, IEnumerable<NodeConfig> nodes, SecurityOptions security,
        ClusterView? view) =>
        new(name, Path.Combine(folder, ClusterConfig.DefaultFileName), folder, new RaftOptions(),
            nodes.DistinctBy(node => node.Id).OrderBy(node => node.Id, StringComparer.Ordinal))
        {
            Security = security,
            Addresses = addresses,
            View = view,
            FilePath = Format(addresses),
        };

    /// <summary>Returns null if the text is not an HTTP address. Only a proxy has a path prefix, and it listens on its scheme's port.</summary>
    internal static Uri? ParseAddress(string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? address)
            || address is not { Scheme: "http" or "https", Query: "", Fragment: "", UserInfo: "" })
        {
            return null;
        }

        bool needsPort = LacksPort(address) && !text.TrimEnd('/').EndsWith($":{address.Port}", StringComparison.Ordinal);
        return needsPort ? new UriBuilder(address) { Port = DefaultPort }.Uri : address;
    }

    /// <summary>Formats addresses so that <see cref="TryParse"/> returns them unchanged.</summary>
    internal static string Format(IEnumerable<Uri> addresses, string separator = ",") => string.Join(
        separator,
        addresses.Select(NodeAddress.Normalize).Select(each => NodeAddress.Format(each) + (LacksPort(each) ? $":{each.Port}" : "")));

    private static bool LacksPort(Uri address) => address.IsDefaultPort && address.AbsolutePath == "/";

    private static NodeConfig ToNode(ClusterMember member, IReadOnlyList<Uri> addresses) =>
        ToNode(member.Id, member.Url?.IdnHost ?? member.Host, member.Url?.Port ?? member.Port, addresses);

    /// <summary>
    /// The user's addresses decide about TLS, so that no response can make the client send its token without it.
    /// </summary>
    private static NodeConfig ToNode(string id, string host, int port, IReadOnlyList<Uri> addresses) => new()
    {
        Id = id,
        Host = host,
        Port = port,
        UsesTls = addresses.Any(address => address.Scheme == Uri.UriSchemeHttps),
    };
}
