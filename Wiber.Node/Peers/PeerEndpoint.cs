using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Peers;

/// <summary>
/// The receiving end of the peer RPC: reads frames from a peer's stream and feeds them to the loop, on the thread of the connection.
/// </summary>
internal sealed class PeerEndpoint(
    string cluster, uint group, NodeId self, PeerNetwork network, ReplicaLoop loop, ILogger logger)
{
    private readonly ConcurrentDictionary<NodeId, PeerStream> _streams = new();
    private volatile string? _lastRefusal;

    /// <summary>The injected faults that apply to connections from peers.</summary>
    public PeerIsolation Isolation => network.Isolation;

    /// <summary>Whether a request is one that begins a stream, and has frames in place of a body.</summary>
    public static bool IsStream(IHttpRequestFeature request) =>
        request is { Method: "POST", Path: PeerProtocol.StreamPath or PeerProtocol.ControlPath };

    /// <summary>
    /// Decides on a stream. One that is meant for another node, or for another disk of this one, is refused with 403 before anything
    /// of it is read. Who may say what is the consensus core's to decide, which knows all members. One that is taken goes on with
    /// <see cref="Serve"/>; its hello is a feature of the context then.
    /// </summary>
    public Task HandleAsync(HttpContext context)
    {
        if (!PeerHello.TryRead(context.Request.Headers, network.Scheme, out PeerHello? hello) || Refusal(hello) is not null)
        {
            if (hello is not null && (hello.Cluster, hello.Group, hello.To.Value) == (cluster, group, self.Value))
            {
                network.NoteCaller(hello);
            }

            return RefuseAsync(
                context,
                StatusCodes.Status403Forbidden,
                hello is null ? "the request does not have the headers of a peer stream" : Refusal(hello)!);
        }

        if (hello.Version < MessageVersion.Baseline)
        {
            network.FindLink(hello.From)?.NotePeerOutdated();
            return RefuseAsync(context, StatusCodes.Status403Forbidden, MessageVersion.OutdatedProblem);
        }

        if (_streams.GetValueOrDefault(hello.From) is { IsClosing: false } open
            && DuplicateWatch.IsDuplicate(hello, open.Hello, open.Silence, Liveness)
            && !DuplicateWatch.IsOriginal(hello, open.Hello, network.FindConfiguredUri(hello.From)))
        {
            return RefuseAsync(context, StatusCodes.Status409Conflict, DuplicateWatch.Describe(hello.From, open.Hello.FromAddress));
        }

        if (context.Request.Path.Value == PeerProtocol.ControlPath)
        {
            hello = hello with { IsControl = true };
        }
        else if (!network.TryAddSender(hello))
        {
            return RefuseAsync(
                context,
                StatusCodes.Status503ServiceUnavailable,
                $"the limit of {PeerNetwork.StrangersMax} connections from nodes that are not members is reached");
        }

        context.Features.Set(hello);
        return Task.CompletedTask;
    }

    /// <summary>Reads an accepted stream to its end, on the calling thread.</summary>
    public void Serve(PeerStream stream)
    {
        PeerStream? main = stream.Hello.IsControl
            ? _streams.GetValueOrDefault(stream.Hello.From)
            : _streams.AddOrUpdate(stream.Hello.From, stream, (_, earlier) => Replace(earlier, stream));

        // The two streams of a link end together. After a kill, the end of the main stream waits behind its backlog.
        while (main is { IsClosing: false } && TryRead(stream, main))
        {
        }

        main?.IsClosing = true;
        if (stream == main)
        {
            End(stream);
        }
    }

    public PeerLiveness Liveness => network.Liveness;

    /// <summary>Releases an accepted stream, whether or not it was served.</summary>
    public void Forget(PeerHello hello) => network.RemoveSender(hello);

    /// <summary>A peer has one stream. If it begins another, the earlier one is dead, though nothing may ever say so.</summary>
    private static PeerStream Replace(PeerStream earlier, PeerStream next)
    {
        earlier.Connection.Abort();
        return next;
    }

    private string? Refusal(PeerHello hello)
    {
        if (hello.Cluster != cluster)
        {
            return $"wrong cluster: the receiving node belongs to cluster \"{cluster}\"";
        }

        if (hello.Group != group)
        {
            return $"wrong Raft group: the receiving node serves group {group}";
        }

        return hello.To == self ? null
            : hello.To.Value == self.Value ? $"wrong disk id: the receiving node is {self} with disk id {DiskText.Of(self.Disk)}"
            : $"wrong node: the receiving node is {self}";
    }

    /// <summary>Others try again and again; the log says once why they are refused.</summary>
    private async Task RefuseAsync(HttpContext context, int status, string reason)
    {
        if (reason != _lastRefusal)
        {
            _lastRefusal = reason;
            logger.LogWarning("rejected a peer stream from {Address}: {Reason}", context.Connection.RemoteIpAddress, reason);
        }

        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain";
        await context.Response.WriteAsync(reason, context.RequestAborted);
    }

    /// <summary>Reads what has come, and has the loop act on it. False at the end of the stream.</summary>
    private bool TryRead(PeerStream stream, PeerStream main)
    {
        NodeId from = stream.Hello.From;
        try
        {
            List<RaftMessage> messages = stream.Read(group, network.Received);
            if (stream != main && main.IsClosing)
            {
                // A late heartbeat would make this node follow a leader that it has seen disconnect.
                return false;
            }

            var events = new List<ReplicaEvent>(messages.Count);
            bool isMember = network.Members.Find(from) is not null;
            foreach (RaftMessage message in messages)
            {
                if (isMember && !network.Isolation.IsFrom(from))
                {
                    network.Contacts.Note(from, message);
                }

                if (PeerPing.TryRead(message, out bool isReceiving))
                {
                    if (!isReceiving)
                    {
                        network.FindLink(from)?.Replace("it reports that it receives no data from this node");
                    }

                    if (HasRetired(stream))
                    {
                        return false;
                    }
                }
                else if (network.Traffic.MayReceive(from, message))
                {
                    events.Add(new ReplicaEvent.Received(from, message));
                }
            }

            if (events.Count > 0)
            {
                loop.Bring(events);

                // A heartbeat that was queued after the end of the main stream has restored the lease of a dead leader.
                if (main.IsClosing && !_streams.ContainsKey(from))
                {
                    loop.TryBring(new ReplicaEvent.Disconnected(from));
                }
            }

            return messages.Count > 0;
        }
        catch (IOException) when (main.IsClosing)
        {
            // The link has ended, and may already have a successor.
        }
        catch (IOException exception) when (exception.InnerException is SocketException { SocketErrorCode: SocketError.TimedOut })
        {
            // The peer cannot report on the other direction, which has most likely failed too.
            string reason = $"no data received from it for {Liveness.SilenceTimeout.TotalMilliseconds:0} ms";
            logger.LogWarning("closed the stream from peer {Peer}: {Reason}", from, reason);
            network.FindLink(from)?.Replace(reason);
        }
        catch (PeerFrameException exception)
        {
            logger.LogError("closed the stream from peer {Peer}: {Reason}", from, exception.Message);
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException or ChannelClosedException)
        {
            logger.LogInformation("the stream from peer {Peer} was interrupted", from);
        }
#pragma warning disable CA1031 // A thread's exception would end the process, and this one is of one peer, who connects again.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            logger.LogError(exception, "closed the stream from peer {Peer}", from);
        }

        return false;
    }

    /// <summary>The claim of a stream is as old as the stream. Its sender reconnects with a new one, which the fence judges.</summary>
    private bool HasRetired(PeerStream stream)
    {
        if (network.Members.Find(stream.Hello.From) is not null)
        {
            stream.WasMember = true;
            return false;
        }

        return stream.WasMember ? loop.Status.Excludes(stream.Hello.From) : stream.Hello.Claim?.IsRefutedBy(loop.Status) == true;
    }

    private void End(PeerStream stream)
    {
        NodeId from = stream.Hello.From;
        network.RemoveSender(stream.Hello);
        if (_streams.TryRemove(KeyValuePair.Create(from, stream)) && !network.Isolation.IsFrom(from))
        {
            network.FindLink(from)?.NotePeerDisconnected(stream.Silence);
            loop.TryBring(new ReplicaEvent.Disconnected(from));
        }
    }
}

/// <summary>How a stream between two nodes begins: the headers that say which node means which.</summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Group">The Raft group.</param>
/// <param name="From">The sender, name and disk.</param>
/// <param name="FromAddress">Where the sender is reached itself: a node that does not know it yet answers there.</param>
/// <param name="To">Whom the sender means, name and disk: what it says to one disk is not for another.</param>
internal sealed record PeerHello(string Cluster, uint Group, NodeId From, NodeEndpoints FromAddress, NodeId To)
{
    private const int NameCharsMax = 64;

    /// <summary>The newest <see cref="MessageVersion"/> that the sender knows.</summary>
    public ushort Version { get; init; } = MessageVersion.Newest;

    /// <summary>Whether this is the hello of a control stream. The request's path specifies that.</summary>
    public bool IsControl { get; init; }

    /// <summary>The claim that arrived with the request, if any.</summary>
    public MembershipClaim? Claim { get; init; }

    /// <summary>Identifies the sender's process, even on a cloned host. Ids sort by start time.</summary>
    public string? Process { get; init; }

    public void WriteTo(HttpRequestMessage request)
    {
        if (Process is not null)
        {
            Add(request, PeerProtocol.ProcessHeader, Process);
        }

        Add(request, PeerProtocol.ControlHeader, "1");
        Add(request, PeerProtocol.PingsHeader, "1");
        Add(request, PeerProtocol.ClusterHeader, Cluster);
        Add(request, PeerProtocol.GroupHeader, Group.ToString(CultureInfo.InvariantCulture));
        Add(request, PeerProtocol.FromHeader, From.Value);
        Add(request, PeerProtocol.FromDiskHeader, DiskText.Of(From.Disk));
        FromAddress.WriteTo(request.Headers);
        Add(request, PeerProtocol.VersionHeader, Version.ToString(CultureInfo.InvariantCulture));
        Add(request, PeerProtocol.ToHeader, To.Value);
        Add(request, PeerProtocol.ToDiskHeader, DiskText.Of(To.Disk));
    }

    /// <summary>Reads the headers of a request; false if they are not those of this protocol.</summary>
    /// <param name="headers">The headers.</param>
    /// <param name="scheme">That of the addresses at which nodes take streams.</param>
    /// <param name="hello">What they say.</param>
    public static bool TryRead(IHeaderDictionary headers, string scheme, [NotNullWhen(true)] out PeerHello? hello)
    {
        hello = null;
        if (!uint.TryParse(headers[PeerProtocol.GroupHeader], NumberStyles.None, CultureInfo.InvariantCulture, out uint group)
            || !TryReadNode(headers, PeerProtocol.FromHeader, PeerProtocol.FromDiskHeader, out NodeId from)
            || !TryReadNode(headers, PeerProtocol.ToHeader, PeerProtocol.ToDiskHeader, out NodeId to)
            || !NodeEndpoints.TryRead(headers, scheme, out NodeEndpoints? address))
        {
            return false;
        }

        bool saysVersion = ushort.TryParse(
            headers[PeerProtocol.VersionHeader], NumberStyles.None, CultureInfo.InvariantCulture, out ushort version);
        hello = new PeerHello(headers[PeerProtocol.ClusterHeader].ToString(), group, from, address, to)
        {
            Version = saysVersion ? version : MessageVersion.First,
            Claim = MembershipClaim.Read(headers),
            Process = headers[PeerProtocol.ProcessHeader],
        };
        return true;
    }

    private static bool TryReadNode(IHeaderDictionary headers, string nameHeader, string diskHeader, out NodeId id)
    {
        string name = headers[nameHeader].ToString();
        bool isRead = DiskText.TryParse(headers[diskHeader], out ulong disk);
        id = new NodeId(name, disk);
        return isRead && name.Length is > 0 and <= NameCharsMax;
    }

    private static void Add(HttpRequestMessage request, string name, string value) =>
        request.Headers.TryAddWithoutValidation(name, value);
}
