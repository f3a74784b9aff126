using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Wiber.Client.Configuration;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.ClockSync;

/// <summary>
/// Keeps a node's clock in step with the cluster's: measures the other nodes' clocks in rounds, and lets
/// <see cref="ClockDiscipline"/> decide. It runs beside the replica's loop, which never waits for it.
/// </summary>
internal sealed class ClockSynchronizer : IBackgroundTask, IAsyncDisposable
{
    private readonly ulong _epoch;
    private readonly CancellationTokenSource _stop = new();

    /// <summary>The responses of the current round, which the next step records.</summary>
    private readonly ConcurrentQueue<Action> _responses = new();

    // Of what the rounds, the looks and those who ask share.
    private readonly Lock _sync = new();
    private readonly ClockDiscipline _discipline;
    private readonly ClockLog _log;
    private readonly NodeId _self;
    private readonly HybridClock _times;
    private readonly ClockRounds _rounds;
    private readonly long _skewUsMax;
    private readonly IPeers _peers;
    private readonly NtpCheck _ntp;

    // Replaced as a whole by the replica's loop, which must not wait.
    private volatile StrongBox<RoleChange>? _role;
    private TaskCompletionSource<ClockStatus>? _requested;
    private TaskCompletionSource<ClockStatus>? _inFlight;
    private int _pendingCount;
    private Task _ntpRequest = Task.CompletedTask;

    public ClockSynchronizer(
        NodeId self, ulong epoch, SynchronizedClock clock, HybridClock times, ClockOptions config, IPeers peers, ILogger logger)
    {
        var options = new DisciplineOptions
        {
            WallErrorUs = config.WallErrorMs * 1_000L,
            SkewUsMax = config.SkewMsMax * 1_000L,
            IntervalUs = config.SyncIntervalMs * 1_000L,
        };
        (_self, _epoch, Clock, _times, _peers, _skewUsMax) = (self, epoch, clock, times, peers, options.SkewUsMax);
        _log = new ClockLog(self.Value, logger);
        _ntp = new NtpCheck(config.NtpServers, clock, logger);
        _discipline = new ClockDiscipline(self.Value, clock, options);
        _rounds = new ClockRounds(clock, _discipline, options.IntervalUs, _log.WriteWallJump);
    }

    public SynchronizedClock Clock { get; }

    /// <inheritdoc cref="HybridClock.Now"/>
    public Timestamp Timestamp => _times.Now;

    /// <summary>How far timestamps are ahead of cluster time, or 0 if the clocks' skew explains it.</summary>
    public long AheadUs => ToCluster(Timestamp).Us - Clock.Read().TimeUs is var aheadUs && aheadUs > _skewUsMax ? aheadUs : 0;

    /// <summary>
    /// Whether a majority of the wall clocks confirms cluster time. A rewind cannot be undone, so it needs that.
    /// </summary>
    public bool CanRewind => Clock.CalendarStepUs is > -CalendarRule.StepUsMin and < CalendarRule.StepUsMin;

    public Func<TimeRewinds> Rewinds { private get; init; } = () => default;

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
                return _discipline.Describe(Now()) with { NtpServers = _ntp.Servers, TimestampsAheadUs = AheadUs };
            }
        }
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        RecordResponses();
        if (Look() && _pendingCount == 0)
        {
            BeginRound();
        }

        return [];
    }

    /// <summary>Converts a pending deadline for display. The result is exactly the deadline while the clocks agree.</summary>
    public CalendarTime ToCalendar(Timestamp deadline) => new(ToCluster(deadline).Us - AheadUs + (Clock.CalendarStepUs ?? 0));

    /// <summary>Converts the time of a past event for display. Its timestamp is in the future while timestamps are ahead.</summary>
    public CalendarTime FindDate(Timestamp past) => ToCluster(past).Us - Clock.Read().TimeUs > _skewUsMax
        ? ToCalendar(past)
        : Clock.FindDate(new Timestamp(Rewinds().ToEventTime(past.Us)));

    /// <summary>Estimates the inverse of <see cref="FindDate"/>.</summary>
    public Timestamp FindTimestamp(CalendarTime date)
    {
        TimeRewinds rewinds = Rewinds();
        long differenceUs = FindDate(new Timestamp(rewinds.ToLog(date.Us))).Us - date.Us;
        return new Timestamp(rewinds.ToLog(date.Us - differenceUs));
    }

    /// <summary>Returns an upper bound of the timestamps that <see cref="FindDate"/> puts before a date.</summary>
    public Timestamp FindLastTimestamp(CalendarTime date)
    {
        Timestamp first = FindTimestamp(date);
        long clusterUs = ToCluster(first).Us;
        return new Timestamp(first.Us + AheadUs + Rewinds().All.Where(each => each.ToUs >= clusterUs).Sum(each => each.ByUs));
    }

    /// <summary>Responds to another node's measurement. If that node's wall clock has jumped, this node measures too.</summary>
    public PeerTime Respond(bool hasWallJumped)
    {
        long receivedUs = Clock.Source.MonotonicUs;
        if (hasWallJumped)
        {
            lock (_sync)
            {
                _rounds.Request();
            }

            Signal.Set();
        }

        ClockMoment now = ClockMoment.Of(Clock.Source);
        return new PeerTime { Node = _self.Value, ReceivedUs = receivedUs, SentUs = now.MonotonicUs, Clock = Clock.Announce(_epoch, now) };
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
        await _ntpRequest;
        lock (_sync)
        {
            _requested?.TrySetCanceled();
            _inFlight?.TrySetCanceled();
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
                now, (role?.Leader, role?.Term ?? Term.Zero), [.. Others().Select(member => member.Id).Where(_peers.IsConnected)]);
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

    private Timestamp ToCluster(Timestamp logTime) => new(Rewinds().ToCluster(logTime.Us));

    private IEnumerable<Member> Others() => _peers.Members.Members.Where(member => member.Id != _self);

    private ClockGroup View()
    {
        RoleChange? role = _role?.Value;
        return new ClockGroup(
            role?.Role == Role.Leader,
            role?.Term.Value ?? 0,
            [.. _peers.Members.Voters.Select(voter => voter.Value)])
        {
            Latest = ToCluster(new Timestamp(_times.LatestUs)),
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

    /// <summary>Measures all clocks concurrently, so that a silent node delays no other.</summary>
    private void BeginRound()
    {
        (Member Member, bool MustNotify)[] others;
        lock (_sync)
        {
            (_inFlight, _requested) = (_requested, null);
            _rounds.Begin(Now());
            others = [.. Others().Select(member => (member, _rounds.MustNotify(member.Id)))];
        }

        _pendingCount = others.Length + 1;
        _ntpRequest = MeasureReferenceAsync();
        foreach ((Member member, bool mustNotify) in others)
        {
            _peers.MeasureClock(member, mustNotify, measured => Enqueue(() => Record(member.Id, measured)));
        }
    }

    private async Task MeasureReferenceAsync()
    {
        Task<bool> request = _ntp.AskAsync(_stop.Token);
        await ((Task)request).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Enqueue(() =>
        {
            // A failure is rethrown in the job's step, where the failure policy applies.
            if (request.GetAwaiter().GetResult())
            {
                _discipline.SetReference(_ntp.Reference);
            }
        });
    }

    private void Enqueue(Action record)
    {
        _responses.Enqueue(record);
        Signal.Set();
    }

    private void RecordResponses()
    {
        lock (_sync)
        {
            while (_responses.TryDequeue(out Action? record))
            {
                _pendingCount--;
                record();
                ClockMoment now = Now();
                Decide(now);
                if (_pendingCount == 0)
                {
                    _discipline.EndRound(now, View());
                    _inFlight?.TrySetResult(Status);
                }
            }
        }
    }

    private void Record(NodeId peer, (ClockExchange Sample, ClockAnnouncement Announcement)? measured)
    {
        if (measured is not var (sample, announcement))
        {
            _discipline.Miss(peer.Value);
            return;
        }

        _rounds.NoteResponse(peer);
        if (_discipline.Add(peer.Value, sample, announcement) is > 0 and var jumpUs)
        {
            _log.WriteJump(peer.Value, jumpUs);
        }
    }
}
