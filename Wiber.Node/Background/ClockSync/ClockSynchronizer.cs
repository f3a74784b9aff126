using System.Runtime.CompilerServices;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.ClockSync;

/// <summary>
/// Keeps a node's clock in step with the cluster's: measures the other nodes' clocks in rounds, and lets
/// <see cref="ClockDiscipline"/> decide. It runs beside the replica's loop, which never waits for it.
/// </summary>
internal sealed class ClockSynchronizer : IJob, IAsyncDisposable
{
    private readonly ulong _epoch = RandomNumber.Next();
    private readonly CancellationTokenSource _stop = new();
    private readonly JobRequests _round = new();

    // Of what the rounds, the looks and those who ask share.
    private readonly Lock _sync = new();
    private readonly ClockDiscipline _discipline;
    private readonly ClockLog _log;
    private readonly NodeId _self;
    private readonly HybridClock _times;
    private readonly ClockRounds _rounds;
    private readonly long _skewUsMax;
    private readonly PeerNetwork _network;
    private readonly ClockPeers _peers;
    private readonly NtpCheck _ntp;

    // Replaced as a whole by the replica's loop, which must not wait.
    private volatile StrongBox<RoleChange>? _role;
    private TaskCompletionSource<ClockStatus>? _requested;

    public ClockSynchronizer(ClockSynchronizerParts parts, ClockLog log)
    {
        Clock = parts.Clock;
        _self = parts.Self;
        _network = parts.Network;
        _peers = parts.Peers;
        _ntp = parts.Ntp;
        _times = parts.Times;
        _skewUsMax = parts.Options.SkewUsMax;
        _discipline = new ClockDiscipline(parts.Self.Value, parts.Clock, parts.Options);
        _rounds = new ClockRounds(parts.Clock, _discipline, parts.Options.IntervalUs, log.WriteWallJump);
        _log = log;
    }

    public SynchronizedClock Clock { get; }

    /// <inheritdoc cref="HybridClock.Now"/>
    public Timestamp Timestamp => _times.Now;

    public ElapsedTime Elapsed => ElapsedTime.Of(Clock.Source);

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
                // Read first, so that a pause of this thread does not look like a lead.
                Timestamp timestamp = Timestamp;
                ClockStatus status = _discipline.Describe(Now());
                long aheadUs = timestamp.Us - status.TimeUs;
                return status with { NtpServers = _ntp.Servers, TimestampsAheadUs = aheadUs > _skewUsMax ? aheadUs : 0 };
            }
        }
    }

    /// <summary>What this node says of its clocks at a moment.</summary>
    public ClockAnnouncement Announce(ClockMoment now) => Clock.Announce(_epoch, now);

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        bool isDue = Look();
        if (_round.IsIdle() && isDue)
        {
            _round.Start(RunRoundAsync());
        }

        return [];
    }

    /// <summary>Converts a pending deadline for display. The result is exactly the deadline while the clocks agree.</summary>
    public CalendarTime ToCalendar(Timestamp deadline)
    {
        long aheadUs = Timestamp.Us - Clock.Read().TimeUs;
        return new CalendarTime(deadline.Us - (aheadUs > _skewUsMax ? aheadUs : 0) + (Clock.CalendarStepUs ?? 0));
    }

    /// <summary>Converts the time of a past event for display. Its timestamp is in the future while timestamps are ahead.</summary>
    public CalendarTime FindDate(Timestamp past) => past.Us - Clock.Read().TimeUs > _skewUsMax ? ToCalendar(past) : Clock.FindDate(past);

    public void RequestRound()
    {
        lock (_sync)
        {
            _rounds.Request();
        }

        Signal.Set();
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
            Decide(now);
            RoleChange? role = _role?.Value;
            bool isDue = _rounds.IsDue(
                now, (role?.Leader, role?.Term ?? Term.Zero), [.. Others().Select(member => member.Id).Where(_network.IsConnected)]);
            IntervalMs = _rounds.LookIntervalMs;
            return isDue || _requested is not null;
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

    private IEnumerable<Member> Others() => _network.Members.Members.Where(member => member.Id != _self);

    private ClusterView View()
    {
        RoleChange? role = _role?.Value;
        return new ClusterView(
            role?.Role == Role.Leader,
            role?.Term.Value ?? 0,
            [.. _network.Members.Voters.Select(voter => voter.Value)])
        {
            Latest = new Timestamp(_times.LatestUs),
        };
    }

    private void Decide(ClockMoment now)
    {
        _discipline.SetPeers([.. Others().Select(member => member.Id.Value)]);
        _discipline.Decide(now, View());
        _log.Write(_discipline.Describe(now));
        _log.WriteStep(Clock.SteppedUs);
        _log.WriteCalendar(Clock.CalendarStepUs ?? 0);
    }

    /// <summary>Measures all other members side by side, so that one that does not answer holds up nobody.</summary>
    private async Task RunRoundAsync()
    {
        TaskCompletionSource<ClockStatus>? requested;
        (Member Member, bool MustNotify)[] others;
        lock (_sync)
        {
            (requested, _requested) = (_requested, null);
            _rounds.Begin(Now());
            others = [.. Others().Select(member => (member, _rounds.MustNotify(member.Id)))];
        }

        try
        {
            await Task.WhenAll([MeasureReferenceAsync(), .. others.Select(other => MeasureAsync(other.Member, other.MustNotify))]);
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

    private async Task MeasureAsync(Member member, bool hasWallJumped)
    {
        (ClockExchange Sample, ClockAnnouncement Announcement)? measured = await _peers.MeasureAsync(member, hasWallJumped, _stop.Token);
        lock (_sync)
        {
            string peer = member.Id.Value;
            if (measured is not { } best)
            {
                _discipline.Miss(peer);
                return;
            }

            _rounds.NoteResponse(member.Id);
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
