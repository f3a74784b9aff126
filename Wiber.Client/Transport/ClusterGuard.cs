using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;

namespace Wiber.Client.Transport;

/// <summary>
/// Keeps a client whose cluster has its data directory here from another cluster that listens where this one's nodes should. A
/// cluster is known by the numbers of its members' data directories: names and ports may be those of any other. Looks at each
/// connection once, when it is opened, and asks nobody as long as the node's own process has the address.
/// </summary>
/// <remarks>
/// Only what is certain is refused. Nodes of other machines, and those without a directory here, are not judged: the directory of
/// a new or wiped node, alone on its machine, may have a number that no other member has heard of yet.
/// </remarks>
/// <param name="config">The cluster.</param>
/// <param name="tls">Whom to trust where TLS is spoken.</param>
/// <param name="patience">How long whoever listens may take to say who it is.</param>
/// <param name="time">The clock; null for the system's.</param>
internal sealed class ClusterGuard(ClusterConfig config, SslClientAuthenticationOptions? tls, TimeSpan patience, TimeProvider? time = null)
    : IDisposable
{
    private readonly RequestSender _questions = new(new WiberClientOptions { Time = time ?? TimeProvider.System }, new ConnectionOptions(tls));

    /// <summary>Looks who answers at the address of a node whose directory is here.</summary>
    /// <param name="node">The node.</param>
    /// <param name="token">The API token to ask with; null for none.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>That another cluster does, and whose it is; null if this one does, or nobody can say.</returns>
    /// <exception cref="IOException">Whoever listens there does not answer.</exception>
    public async Task<WiberApiException?> FindOtherAsync(NodeConfig node, string? token, CancellationToken cancellationToken)
    {
        string address = node.ClientUri.GetLeftPart(UriPartial.Authority);
        if (IsHeldByOwn(node, address) || !KnowsItsNodes(node, out HashSet<string> disks))
        {
            return null;
        }

        var question = new ApiRequest
        {
            Method = HttpMethod.Get,
            PathAndQuery = "/v1/status",
            Timeout = patience,
            AttemptTimeout = patience,
        };
        Attempt attempt = await _questions.WithToken(token).TryAsync(question, node.ClientUri, cancellationToken)
            .ConfigureAwait(false);
        string[] members = attempt.Error is null ? MembersOf(attempt.Answer) : FindMembersAt(address);
        if (members.Length > 0)
        {
            return members.Any(disks.Contains) ? null : Describe(node, members);
        }

        return attempt.Error is { Status: null } silence ? throw new IOException(silence.Detail, silence.InnerException) : null;
    }

    public void Dispose() => _questions.Dispose();

    /// <summary>Checks a new connection.</summary>
    /// <exception cref="WiberApiException">It leads to another cluster.</exception>
    public async Task RequireOwnAsync(Socket socket, SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        if (IsOfThisMachine(socket) && FindNode(context.DnsEndPoint) is { } node)
        {
            AuthenticationHeaderValue? token = context.InitialRequestMessage.Headers.Authorization;
            if (await FindOtherAsync(node, token?.Parameter, cancellationToken).ConfigureAwait(false) is { } other)
            {
                throw other;
            }
        }
    }

    /// <summary>A connection within one machine has the same address at both ends.</summary>
    private static bool IsOfThisMachine(Socket socket) =>
        socket is { LocalEndPoint: IPEndPoint here, RemoteEndPoint: IPEndPoint there } && here.Address.Equals(there.Address);

    /// <summary>Whether the node's own process has its address.</summary>
    private static bool IsHeldByOwn(NodeConfig node, string address) =>
        NodePidFile.FindCurrent(node.DataDirectory)?.Url == address;

    /// <summary>
    /// The numbers of the members' directories, as a node has them; none from one that is not a member, or not yet: it may know
    /// an old membership only.
    /// </summary>
    private static string[] MembersOf(byte[] answer)
    {
        try
        {
            NodeStatus? status = JsonSerializer.Deserialize(answer, WiberJsonContext.Default.NodeStatus);
            return status is { Role: not "waiting", Members: { } members }
                ? [.. members.Select(member => member.Disk).OfType<string>()]
                : [];
        }
        catch (JsonException)
        {
            // Something else than a node; whoever sends a request there hears of it.
            return [];
        }
    }

    /// <summary>
    /// The numbers of the directories of a cluster whose node does not say who it is: it wants another token or certificate, or
    /// is suspended. None if this user may not know them.
    /// </summary>
    private static string[] FindMembersAt(string address)
    {
        RunningNode[] running = [.. RunningNode.FindAll()];
        string? config = running.FirstOrDefault(each => NodePidFile.FindCurrent(each.DataDirectory)?.Url == address)?.ConfigPath;
        return
        [
            .. running.Where(each => each.ConfigPath == config)
                .Select(each => NodeFiles.FindDisk(each.DataDirectory)).OfType<string>(),
        ];
    }

    private NodeConfig? FindNode(DnsEndPoint address) => config.Nodes.FirstOrDefault(node =>
        node.Port == address.Port && node.ClientUri.IdnHost.Equals(address.Host, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Whether the directory tells enough of its cluster to judge who answers for a node: the node's own number, or, where that
    /// was lost, those of most of the others.
    /// </summary>
    private bool KnowsItsNodes(NodeConfig node, out HashSet<string> disks)
    {
        // Each file is read once, because a starting node can create it between two reads.
        string? own = NodeFiles.FindDisk(node.DataDirectory);
        disks = [.. config.Nodes.Select(each => each.Id == node.Id ? own : NodeFiles.FindDisk(each.DataDirectory)).OfType<string>()];
        return disks.Count > config.Nodes.Count / 2 || own is not null;
    }

    private WiberApiException Describe(NodeConfig node, string[] members)
    {
        RunningNode? other = RunningNode.FindAll()
            .FirstOrDefault(each => members.Contains(NodeFiles.FindDisk(each.DataDirectory)));
        string whose = other is null
            ? "whose directory is not visible to this user"
            : $"configured by {other.ConfigPath} (process {other.Pid})";
        return new WiberApiException(
            WiberErrorCodes.OtherCluster,
            null,
            $"{node.Id}'s address {node.ClientUri.Authority} is used by a node of another cluster")
        {
            LocalDetail = $"{whose}; stop that cluster, or change the ports in {config.FilePath}",
        };
    }
}
