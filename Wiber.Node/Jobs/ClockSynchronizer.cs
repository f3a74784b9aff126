using System.Runtime.CompilerServices;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Jobs;

/// <summary>
/// Keeps a node's clock in step with the cluster's: measures the other nodes' clocks in rounds, and lets
/// <see cref="ClockDiscipline"/> decide. It runs beside the replica's loop, which never waits for it.
/// </summary>
internal sealed class ClockSynchronizer : IJob, IAsyncDisposable
{
    private const long WallJumpUsMin = 10_000;
    private const long SearchIntervalUs = 250_000;
    private const long SettlingIntervalUs = 2_000_000;
    private const long SettledLookIntervalUs = 1_000_000;
    private const int LookIntervalMs = 250;

    /// <summary>A round during a failover would take CPU time from the election and the clients' retries, and get worse samples.</summary>
    private const int ElectionDelayMs = 100;

    private readonly ulong _epoch = RandomNumber.Next();
    private readonly CancellationTokenSource _stop = new();
    private readonly JobRequests _round = new();

    // Of what the rounds, the looks and those who ask share.
    private readonly Lock _sync = new();
    private readonly ClockDiscipline _discipline;
    private readonly ClockLog _log;
    private readonly NodeId _self;
    private readonly HybridClock _times;
    private readonly long _intervalUs;
    private readonly long _skewUsMax;
    private readonly PeerNetwork _network;
    private readonly ClockPeers _peers;
    private readonly NtpCheck _ntp;

    // Replaced as a whole by the replica's loop, which must not wait.
    private volatile StrongBox<RoleChange>? _role;
    private TaskCompletionSource<ClockStatus>? _requested;
    private (NodeId? Leader, Term Term) _leader;
    private HashSet<NodeId> _connected = [];
    private long? _wallOffsetUs;
    private long? _roundBeganUs;
    private long? _leaderChangedUs;
    private bool _isRoundDue = true;
    private bool _isSettled;

    public ClockSynchronizer(ClockSynchronizerParts parts, ClockLog log)
    {
        Clock = parts.Clock;
        _self = parts.Self;
        _network = parts.Network;
        _peers = parts.Peers;
        _ntp = parts.Ntp;
        _times = parts.Times;
        _intervalUs = parts.Options.IntervalUs;
        _skewUsMax = parts.Options.SkewUsMax;
        _discipline = new ClockDiscipline(parts.Self.Value, parts.Clock, parts.Options);
        _log = log;
    }

    public SynchronizedClock Clock { get; }

    public JobSignal Signal { get; } = new();

    public string Name => "clock";

    public int IntervalMs { get; private set; }

    /// <summary>The clock and what it rests on, as of now.</summary>
    public ClockStatus Status
    {
        get
        {
            lock (_sync)
            {
                ClockStatus status = _discipline.Describe(Now());
                long aheadUs = _times.LatestUs - status.TimeUs;
                return status with { NtpServers = _ntp.Servers, TimestampsAheadUs = aheadUs > _skewUsMax ? aheadUs : 0 };
            }
        }
    }

    /// <summary>What this node says of its clocks at a moment.</summary>
    public ClockAnnouncement Announce(ClockMoment now) => ClockAnnouncement.Of(_epoch, now, Clock.Setting, Clock.Drift);

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        bool isDue = Look();
        IntervalMs = _leaderChangedUs is not null ? ElectionDelayMs / 2
            : _isSettled ? (int)(Math.Min(SettledLookIntervalUs, _intervalUs) / 1_000)
            : LookIntervalMs;
        if (_round.IsIdle() && isDue)
        {
            _round.Start(RunRoundAsync());
        }

        return [];
    }

    /// <summary>Hears of elections. Called by the replica's loop, and returns at once.</summary>
    public void NoteRole(RoleChange change)
    {
        _role = new StrongBox<RoleChange>(change);
        Signal.Set();
    }

    /// <summary>Measures all clocks now and returns what came of it; all who ask before it begins get the same round.</summary>
    public Task<ClockStatus> SyncAsync(CancellationToken cancellationToken)
    {
        Task<ClockStatus> done;
        lock (_sync)
        {
            _requested ??= new TaskCompletionSource<ClockStatus>(TaskCreationOptions.RunContinuationsAsynchronously);
            done = _requested.Task;
        }

        Signal.Set();
        return done.WaitAsync(cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _round.DrainAsync();
        lock (_sync)
        {
            _requested?.TrySetCanceled();
        }

        _stop.Dispose();
    }

    /// <summary>Decides on what is known, and returns whether it is time to measure.</summary>
    private bool Look()
    {
        lock (_sync)
        {
            ClockMoment now = Now();
            _isRoundDue |= IsDueAfterElection(now) | HasWallJumped(now) | HasConnected();
            Decide(now);
            long intervalUs = Clock.Setting is null ? SearchIntervalUs
                : _discipline.IsSettled ? _intervalUs
                : Math.Min(_intervalUs, SettlingIntervalUs);
            _isSettled = Clock.Setting is not null && _discipline.IsSettled;
            return _isRoundDue || _requested is not null || !(now.MonotonicUs - _roundBeganUs < intervalUs);
        }
    }

    /// <summary>
    /// The moment of a decision. It is read once others are kept out: an exchange that came between reading the clocks and
    /// deciding would lie in the future of that decision.
    /// </summary>
    private ClockMoment Now()
    {
        Invariant.Require(_sync.IsHeldByCurrentThread);
        return ClockMoment.Of(Clock.Source);
    }

    private bool IsDueAfterElection(ClockMoment now)
    {
        RoleChange? role = _role?.Value;
        (NodeId?, Term) leader = (role?.Leader, role?.Term ?? Term.Zero);
        if (leader != _leader)
        {
            (_leader, _leaderChangedUs) = (leader, now.MonotonicUs);
        }

        long delayUs = Clock.Setting is null ? 0 : ElectionDelayMs * 1_000L;
        bool isDue = now.MonotonicUs - _leaderChangedUs >= delayUs;
        _leaderChangedUs = isDue ? null : _leaderChangedUs;
        return isDue;
    }

    private bool HasWallJumped(ClockMoment now)
    {
        long jumpUs = now.DifferenceUs - (_wallOffsetUs ?? now.DifferenceUs);
        _wallOffsetUs = now.DifferenceUs;
        if (Math.Abs(jumpUs) < WallJumpUsMin)
        {
            return false;
        }

        _log.WriteWallJump(jumpUs);
        return true;
    }

    private bool HasConnected()
    {
        HashSet<NodeId> connected = [.. Others().Select(member => member.Id).Where(_network.IsConnected)];
        bool isNews = !connected.IsSubsetOf(_connected);
        _connected = connected;
        return isNews;
    }

    private IEnumerable<Member> Others() => _network.Members.Members.Where(member => member.Id != _self);

    private ClusterView View()
    {
        RoleChange? role = _role?.Value;
        return new ClusterView(
            role?.Role == Role.Leader,
            role?.Term.Value ?? 0,
            [.. _network.Members.Voters.Select(voter => voter.Value)]);
    }

    private void Decide(ClockMoment now)
    {
        _discipline.SetPeers([.. Others().Select(member => member.Id.Value)]);
        _discipline.Decide(now, View());
        _log.Write(_discipline.Describe(now));
    }

    /// <summary>Measures all other members side by side, so that one that does not answer holds up nobody.</summary>
    private async Task RunRoundAsync()
    {
        TaskCompletionSource<ClockStatus>? requested;
        lock (_sync)
        {
            (requested, _requested) = (_requested, null);
            _isRoundDue = false;
            _roundBeganUs = Clock.Source.MonotonicUs;
            _discipline.BeginRound();
        }

        try
        {
            await Task.WhenAll([MeasureReferenceAsync(), .. Others().Select(MeasureAsync)]);
            lock (_sync)
            {
                ClockMoment now = Now();
                Decide(now);
                _discipline.EndRound(now, View());
            }

            requested?.TrySetResult(Status);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            requested?.TrySetCanceled();
        }
        catch (Exception exception)
        {
            requested?.TrySetException(exception);
            throw;
        }
    }

    private async Task MeasureAsync(Member member)
    {
        (ClockExchange Sample, ClockAnnouncement Announcement)? measured = await _peers.MeasureAsync(member, _stop.Token);
        lock (_sync)
        {
            string peer = member.Id.Value;
            if (measured is not { } best)
            {
                _discipline.Miss(peer);
                return;
            }

            long jumpUs = _discipline.Add(peer, best.Sample, best.Announcement);
            if (jumpUs > 0)
            {
                _log.WriteJump(peer, jumpUs);
            }

            Decide(Now());
        }
    }

    private async Task MeasureReferenceAsync()
    {
        if (await _ntp.AskAsync(_stop.Token))
        {
            lock (_sync)
            {
                _discipline.SetReference(_ntp.Reference);
            }
        }
    }
}

/// <summary>What <see cref="ClockSynchronizer"/> works with.</summary>
internal sealed record ClockSynchronizerParts(
    NodeId Self,
    SynchronizedClock Clock,
    HybridClock Times,
    DisciplineOptions Options,
    PeerNetwork Network,
    ClockPeers Peers,
    NtpCheck Ntp);
