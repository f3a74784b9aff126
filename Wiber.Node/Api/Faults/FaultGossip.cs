using System.Collections.Concurrent;
using System.Text.Json;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>
/// Sends this node's rules and events to its peers, so that they survive a failover, and a restarted node gets the rules again. It runs
/// only from a change until the rules have expired.
/// </summary>
internal sealed class FaultGossip
{
    private const int EventsPerPush = 2_000;
    private const long RepeatUs = 250_000;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan PushTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, Peer> _peers = new();
    private readonly FaultTable _table;
    private readonly FaultEffects _effects;
    private readonly Func<IEnumerable<(string Id, Uri Address)>> _listPeers;
    private readonly PeerClient _client;
    private readonly CancellationToken _stopping;
    private int _isRunning;

    public FaultGossip(
        NodeId self, FaultTable table, FaultEffects effects, ReplicaLoop loop, NodeAddresses addresses, PeerClient client, CancellationToken stopping)
    {
        (_table, _effects, _client, _stopping) = (table, effects, client, stopping);
        _listPeers = () => loop.Status.Membership.Members
            .Where(member => member.Id.Value != self.Value).Select(member => (member.Id.Value, addresses.PeerUri(member)));
        table.Changed += () =>
        {
            effects.Apply();
            _ = PushAsync(_ => true);
            if (Interlocked.Exchange(ref _isRunning, 1) == 0)
            {
                _ = RunAsync();
            }
        };
    }

    private bool IsNeeded => _table.IsArmed || _table.NowUs < _table.Record.ClearedUs + FaultRule.LifetimeUs;

    /// <summary>Sends the rules to some peers, and returns whether all of them have received them.</summary>
    public async Task<bool> PushAsync(Func<string, bool> isSelected) =>
        !(await Task.WhenAll(_listPeers().Where(peer => isSelected(peer.Id)).Select(peer => PushAsync(peer.Id, peer.Address)))).Contains(false);

    /// <summary>Handles the push of a peer.</summary>
    public async Task HandleAsync(HttpContext context)
    {
        _table.Merge(await SmallBody.ReadAsync(context.Request, FaultRecordJson.Default.FaultRecord, Problem.InvalidArgument, SmallBody.LargeBytesMax * 4));
        context.Response.ContentLength = 0;
    }

    private async Task RunAsync()
    {
        do
        {
            while (IsNeeded && !_stopping.IsCancellationRequested)
            {
                await Task.Delay(Tick, CancellationToken.None);
                _effects.Apply();
                _ = PushAsync(id => _peers.GetValueOrDefault(id) is not { } peer || (peer.Gate.CurrentCount > 0 && _table.NowUs >= peer.DueUs));
            }

            Volatile.Write(ref _isRunning, 0);
        }
        while (IsNeeded && !_stopping.IsCancellationRequested && Interlocked.Exchange(ref _isRunning, 1) == 0);
    }

    private async Task<bool> PushAsync(string id, Uri address)
    {
        Peer peer = _peers.GetOrAdd(id, _ => new Peer());
        if (!await peer.Gate.WaitAsync(PushTimeout, CancellationToken.None))
        {
            return false;
        }

        try
        {
            FaultRecord record = _table.ReadOwn(peer.ClearedUs, peer.EventCount, EventsPerPush);
            peer.DueUs = _table.NowUs + (_table.IsArmed ? RepeatUs : 4 * RepeatUs);
            using var timeout = new CancellationTokenSource(PushTimeout);
            await _client.PushFaultsAsync(address, JsonSerializer.SerializeToUtf8Bytes(record, FaultRecordJson.Default.FaultRecord), timeout.Token);
            peer.EventCount = (record.ClearedUs == peer.ClearedUs ? peer.EventCount : 0) + record.Events.Length;
            peer.ClearedUs = record.ClearedUs;
            peer.DueUs = record.Events.Length > 0 ? 0 : peer.DueUs;
            return true;
        }
        catch (Exception error) when (error is PeerAnswerException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
        finally
        {
            peer.Gate.Release();
        }
    }

    private sealed class Peer
    {
        public SemaphoreSlim Gate { get; } = new(1);

        /// <summary>The clearing that <see cref="EventCount"/> counts from.</summary>
        public long ClearedUs { get; set; }

        public int EventCount { get; set; }

        public long DueUs { get; set; }
    }
}
