using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Wiber.Client.Publishing;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>
/// A client's publish connections, one per node. A single publish needs none, so a connection opens in the background when a second
/// message follows within the idle timeout.
/// </summary>
internal sealed class PublishConnections(RequestSender sender, WiberClientOptions options) : IDisposable
{
    private static readonly ApiRequest Members = ApiRequest.Get("/v1/nodes", Timing.SetupMsMax);

    private static readonly ApiRequest Upgrade = ApiRequest.Get(PublishFrame.Path, Timing.SetupMsMax) with
    {
        IsUpgrade = true,
        LeavesBody = true,
        Headers = new Dictionary<string, string> { ["Connection"] = "Upgrade", ["Upgrade"] = PublishFrame.Protocol },
    };

    /// <summary>A connection copies the message before the thread does anything else.</summary>
    [ThreadStatic]
    private static MessageBatchWriter? s_buffer;

    private readonly ConcurrentDictionary<Uri, Slot> _slots = new();
    private long _lastMembers = options.Time.NowMs();
    private volatile bool _isDisposed;

    private Uri PreferredNode => sender.Policy.Run(static policy => policy.Links.Preferred);

    /// <summary>Sends a message to the preferred node. Returns null if it was not sent, because it needs an HTTP request.</summary>
    /// <param name="target">The topic or queue.</param>
    /// <param name="message">The message.</param>
    /// <param name="identity">Its sequence number.</param>
    /// <param name="isConcurrent">Whether the producer has other messages in flight.</param>
    /// <param name="start">When the call began, from which its deadline counts.</param>
    /// <param name="cancellationToken">Ends the wait. The message may be stored.</param>
    public async ValueTask<(Uri Node, Attempt Attempt)?> TryPublishAsync(
        PublishTarget target, OutgoingMessage message, PublishIdentity identity, bool isConcurrent, long start, CancellationToken cancellationToken)
    {
        PublishConnection? connection = Find(PreferredNode);
        if (connection is null && isConcurrent && _slots.GetValueOrDefault(PreferredNode)?.Opening is { IsCompleted: false } opening)
        {
            // Each caller of a burst would otherwise open a connection for one message.
            await opening.WaitAtMost(Math.Min(Timing.StepMs, options.CallTimeout.ToMs() / 4), options.Time, cancellationToken);
            connection = Find(PreferredNode);
        }

        cancellationToken.ThrowIfCancellationRequested();
        bool needsAllRules = target.IsQueue || message.Id is not null;
        if (connection is null || (needsAllRules && !connection.AppliesAllRules) || target.Acks is < Acks.Quorum or > Acks.None
            || !EncodedBody.TryEncode(target.Name, message, identity, s_buffer ??= new MessageBatchWriter()))
        {
            return null;
        }

        var header = new PublishFrameRequest(0, target.Acks, target.Partition is not null, LeaderWaitMs: 0) { IsJob = target.IsQueue };
        if (connection.TryPublish(s_buffer, target.Name, header, start, cancellationToken) is not { } response)
        {
            return null;
        }

        ClientTelemetry.NoteServer(connection.Node);
        return (connection.Node, await response.ConfigureAwait(false));
    }

    /// <summary>Returns the connection to a node, or null if it is not open.</summary>
    public PublishConnection? Find(Uri node)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(WiberClient));
        long now = options.Time.NowMs();
        Slot slot = _slots.GetOrAdd(node, static _ => new Slot());
        if (slot.Connection is not { IsBroken: false } connection)
        {
            if (slot.TryBegin(now))
            {
                _ = OpenAsync(node, slot);
            }

            return null;
        }

        // A publish connection has no response headers, so its client has to ask for the members.
        long last = Volatile.Read(ref _lastMembers);
        if (now - last >= Timing.RecentMs && Interlocked.CompareExchange(ref _lastMembers, now, last) == last)
        {
            _ = sender.TryInBackgroundAsync(Members, node);
        }

        return connection;
    }

    public void Dispose()
    {
        _isDisposed = true;
        foreach (Slot slot in _slots.Values)
        {
            slot.Connection?.Dispose();
        }
    }

    private async Task OpenAsync(Uri node, Slot slot)
    {
        // The connection outlives the trace that happens to open it.
        Activity.Current = null;
        PublishConnection? connection = null;
        long notBefore = Timing.Never;
        try
        {
            // The connection keeps its route for life, so it should not be forwarded if the node is reachable.
            await sender.Policy.WaitAsync(policy => !policy.Links[node].IsVerifying(Timing.DiscoveryWaitMs), CancellationToken.None)
                .ConfigureAwait(false);
            Attempt? attempt = await sender.TryInBackgroundAsync(Upgrade, node).ConfigureAwait(false);
            if (attempt is { Response: { StatusCode: HttpStatusCode.SwitchingProtocols } response, Connection: var (route, meter) })
            {
                Stream stream = await response.Content.ReadAsStreamAsync().ConfigureAwait(false);
                connection = new PublishConnection(stream, meter, node, route, sender.Policy, options)
                {
                    AppliesAllRules = response.Headers.Contains(WiberHeaders.AllRules),
                };
            }
            else
            {
                // Messages use ordinary requests meanwhile. A node that has declined is not asked again at once.
                attempt?.Response?.Dispose();
                bool isTemporary = attempt?.Error is { IsTransient: true } or { Code: WiberErrorCodes.Unauthorized };
                int backoffMs = isTemporary ? Timing.RepeatMsMin : Timing.SetupMsMax;
                notBefore = attempt?.Origin is null ? Timing.Never : options.Time.NowMs() + backoffMs;
            }
        }
        finally
        {
            slot.End(connection, notBefore);
        }

        if (_isDisposed)
        {
            connection?.Dispose();
        }
    }

    private sealed class Slot
    {
        private long _lastWanted = Timing.Never;
        private long _notBefore = Timing.Never;
        private volatile TaskCompletionSource? _opened;

        public PublishConnection? Connection { get; private set; }

        public Task? Opening => _opened?.Task;

        /// <summary>Returns whether the caller is to open a connection.</summary>
        public bool TryBegin(long now)
        {
            bool isFirst = now - Interlocked.Exchange(ref _lastWanted, now) < Timing.ConnectionIdleMs
                && Volatile.Read(ref _notBefore) is var notBefore && now >= notBefore
                && Interlocked.CompareExchange(ref _notBefore, Timing.Forever, notBefore) == notBefore;
            if (isFirst)
            {
                _opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return isFirst;
        }

        public void End(PublishConnection? connection, long notBefore)
        {
            Connection = connection;
            _opened!.SetResult();
            Interlocked.Exchange(ref _notBefore, notBefore);
        }
    }
}
