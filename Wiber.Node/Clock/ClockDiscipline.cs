namespace Wiber.Node.Clock;

/// <summary>
/// Decides what a node's synchronized clock goes by: takes what was measured and what the group is, and sets the clock. Pure: it
/// is told the time, and does nothing on its own.
/// </summary>
/// <remarks>Not thread-safe, except for the clock itself.</remarks>
internal sealed class ClockDiscipline
{
    private const int OffsetsMax = 100;
    private const int SettledSamples = 6;

    private readonly SortedDictionary<string, PeerClockEstimate> _peers = new(StringComparer.Ordinal);
    private readonly Queue<long> _offsets = new();
    private readonly SynchronizedClock _clock;
    private readonly DisciplineOptions _options;
    private readonly LeaderRule _leader;
    private readonly FollowerRule _follower;
    private readonly CalendarRule _calendar;
    private readonly StepRule _steps = new();

    private ClockVerdict _verdict = new(ClockState.Unsynchronized);
    private ClusterTimeRange? _reference;
    private long _attempts;
    private long _successes;
    private long? _lastSyncUs;
    private bool _awaitsLeaderStep;

    public ClockDiscipline(string self, SynchronizedClock clock, DisciplineOptions options)
    {
        _clock = clock;
        _options = options;
        _leader = new LeaderRule(self, options, clock.Drift);
        _follower = new FollowerRule(self, clock.Drift);
        _calendar = new CalendarRule(self);
    }

    /// <summary>Whether there are enough samples of every peer that answers to know its drift, and no step is pending.</summary>
    public bool IsSettled => !_awaitsLeaderStep && _peers.Values.All(peer => !peer.IsReached || peer.Window.Count >= SettledSamples);

    /// <summary>From now on these are measured; what is known of others is forgotten.</summary>
    public void SetPeers(IReadOnlyCollection<string> names)
    {
        foreach (string gone in _peers.Keys.Except(names).ToArray())
        {
            _peers.Remove(gone);
        }

        foreach (string name in names)
        {
            _peers.TryAdd(name, new PeerClockEstimate(name, _clock.Drift));
        }
    }

    /// <summary>
    /// A peer answered. Returns how far its monotonic clock turned out to have moved against this one beyond all drift, in
    /// microseconds.
    /// </summary>
    public long Add(string peer, ClockExchange sample, ClockAnnouncement announcement)
    {
        if (!_peers.TryGetValue(peer, out PeerClockEstimate? clock))
        {
            return 0;
        }

        clock.Add(sample, announcement);
        return clock.JumpUs;
    }

    /// <summary>A peer did not answer.</summary>
    public void Miss(string peer)
    {
        if (_peers.TryGetValue(peer, out PeerClockEstimate? clock))
        {
            clock.Miss();
        }
    }

    /// <summary>
    /// What external servers agree on: their time minus the monotonic clock, as of then; nothing if they do not.
    /// </summary>
    public void SetReference(ClusterTimeRange? reference) => _reference = reference;

    /// <summary>Decides anew, and sets the clock.</summary>
    public ClockVerdict Decide(ClockMoment now, ClockGroup view)
    {
        _clock.PeersSettled = [.. _peers.Values.Where(peer => view.Voters.Contains(peer.Name)).Select(peer => peer.Settled)];
        ClockSetting? own = _clock.Setting;
        _verdict = view.IsLeading && !(own?.Reign > view.Term)
            ? _leader.Decide(now, view, own, _peers.Values, _reference?.At(now.MonotonicUs, _clock.Drift), _clock.SteppedUs)
            : _follower.Decide(now, view, own, _peers.Values);
        if (_verdict.Setting is { } setting)
        {
            if (own is null)
            {
                // The first line comes from the peers, if any is synchronized, and is wrong without their steps.
                _clock.SteppedUs = FindBestPeer()?.SteppedUs ?? 0;
            }

            _clock.Set(setting);
        }

        DecideCalendar(now, view);
        return _verdict;
    }

    /// <summary>A round begins.</summary>
    public void BeginRound(ClockMoment now)
    {
        _attempts++;
        _calendar.BeginRound(now);
    }

    /// <summary>A round is over, and was decided upon.</summary>
    public void EndRound(ClockMoment now, ClockGroup view)
    {
        _calendar.EndRound();
        _clock.IsWallConfirmed = _peers.Values.All(peer => peer.Claim is null) && _calendar.ConfirmsWall(now, view, _peers.Values);
        DecideCalendar(now, view);
        bool isSuccess = _verdict.State == ClockState.Following
            || (_verdict.State == ClockState.Leading && _peers.Values.Count(IsHeardVoter) + 1 >= view.Majority);
        if (!isSuccess)
        {
            return;
        }

        long offsetUs = _clock.Setting!.Line.OffsetUs(now.MonotonicUs) + _clock.SteppedUs - now.DifferenceUs;
        _successes++;
        _lastSyncUs = now.WallUs + offsetUs;
        _offsets.Enqueue(offsetUs);
        if (_offsets.Count > OffsetsMax)
        {
            _offsets.Dequeue();
        }

        bool IsHeardVoter(PeerClockEstimate peer) => peer.IsReached && view.Voters.Contains(peer.Name);
    }

    /// <summary>The clock and what it rests on, for people.</summary>
    public ClockStatus Describe(ClockMoment now)
    {
        long nowUs = now.MonotonicUs;
        ClockSetting? setting = _clock.Setting;
        long offsetUs = setting is null ? 0 : setting.Line.OffsetUs(nowUs) + _clock.SteppedUs - now.DifferenceUs;
        PeerClockEstimate? source = _verdict.Source is { } name ? _peers.GetValueOrDefault(name) : null;
        return new ClockStatus
        {
            State = _verdict.State,
            TimeUs = now.WallUs + offsetUs,
            WallUs = now.WallUs,
            BoundUs = setting?.BoundUs(nowUs, _clock.Drift),
            SlewRemainingUs = setting?.Line.RemainingUs(nowUs) ?? 0,
            Reign = setting?.Reign ?? 0,
            Source = _verdict.Source,
            DelayUs = source is { IsReached: true } ? source.Window.DelayUs(nowUs) : null,
            DriftPpm = setting is { IsLeading: true } ? setting.Line.RatePpb / 1000.0 : source?.Window.FindPpb() / 1000.0,
            PredictedOffsetUs = setting is null
                ? 0
                : setting.Line.OffsetUs(nowUs + _options.IntervalUs) + _clock.SteppedUs - now.DifferenceUs,
            LastSyncUs = _lastSyncUs,
            SyncAttempts = _attempts,
            SuccessfulSyncs = _successes,
            Skew = SkewStatistics.Of(_offsets),
            IsInBound = setting is null ? null : Math.Abs(offsetUs) <= _options.SkewUsMax && _verdict.OwnOutsideUs == 0,
            OutsideUs = _verdict.OwnOutsideUs,
            Peers = [.. _peers.Values.Select(peer => Describe(peer, now, setting))],
        };
    }

    private void DecideCalendar(ClockMoment now, ClockGroup view)
    {
        long nowUs = now.MonotonicUs;
        if (_clock.Setting is { } setting
            && _calendar.Decide(nowUs, view, setting.Line, _clock.SteppedUs, _peers.Values, _reference?.At(nowUs, _clock.Drift)) is { } stepUs)
        {
            long? leaderUs = _verdict.State == ClockState.Following ? FindBestPeer()?.SteppedUs : null;
            long logUs = view.Latest.Us - nowUs - setting.Line.OffsetUs(nowUs);
            long steppedUs = _steps.Decide(_clock.SteppedUs, stepUs, leaderUs, logUs, _calendar.ConfirmedUs);
            _clock.SteppedUs = _verdict.State == ClockState.Leading ? steppedUs : LimitToLeader(steppedUs, nowUs, setting);
            _awaitsLeaderStep = _clock.SteppedUs != steppedUs;
            _clock.SetCalendarStep(stepUs, _awaitsLeaderStep);
        }
    }

    /// <summary>
    /// Keeps a follower from stepping past its leader's cluster time. It would finish its wait after the gap while timestamps are
    /// still behind, and as the next leader it would delete new messages at once.
    /// </summary>
    private long LimitToLeader(long steppedUs, long nowUs, ClockSetting setting)
    {
        long limitUs = _clock.SteppedUs;
        if (_peers.Values.Where(peer => peer.Claim is { IsLeading: true }).MaxBy(peer => peer.Claim!.Reign) is { Claim: { } claim } leader
            && claim.Reign >= setting.Reign)
        {
            // The two lines differ after one of the machines was suspended.
            long apartUs = claim.Range.At(nowUs, _clock.Drift).MidpointUs - setting.Line.OffsetUs(nowUs);
            limitUs = leader.Announced!.SteppedUs + (Math.Abs(apartUs) < CalendarRule.StepUsMin ? 0 : apartUs);
        }

        return steppedUs - limitUs < CalendarRule.StepUsMin ? steppedUs : limitUs;
    }

    /// <summary>The latest leader, or else the synchronized peer that is closest to it.</summary>
    private ClockAnnouncement? FindBestPeer() => _peers.Values.Where(peer => peer.Claim is not null).Select(peer => peer.Announced!)
        .OrderByDescending(each => each.Reign).ThenBy(each => each.BoundUs).FirstOrDefault();

    private PeerClock Describe(PeerClockEstimate peer, ClockMoment now, ClockSetting? setting)
    {
        long nowUs = now.MonotonicUs;
        ClockInterval? offset = peer.Window.FindOffset(nowUs);
        long? peerUs = peer.Window.EstimateOffset(nowUs);
        long outsideUs = _verdict.Outside.GetValueOrDefault(peer.Name);
        return new PeerClock
        {
            Node = peer.Name,
            OffsetUs = setting is null
                ? null
                : peerUs + peer.Announced?.ClusterOffsetUs + peer.Announced?.SteppedUs - setting.Line.OffsetUs(nowUs) - _clock.SteppedUs,
            OffsetBoundUs = peerUs is { } estimateUs ? offset?.FarthestUs(estimateUs) : null,
            WallOffsetUs = peerUs + peer.Announced?.WallOffsetUs - now.DifferenceUs,
            DelayUs = offset is null ? null : peer.Window.DelayUs(nowUs),
            BoundUs = peer.Announced is { ClusterOffsetUs: not null } announced ? announced.BoundUs : null,
            DriftPpm = peer.Window.FindPpb() / 1000.0,
            Reached = peer.IsReached,
            AgeUs = peer.Window.IsEmpty ? null : nowUs - peer.Window.LatestUs,
            Liar = outsideUs > 0,
            OutsideUs = outsideUs,
        };
    }
}

/// <summary>What a rule decided from all that was measured.</summary>
internal sealed record ClockVerdict(ClockState State)
{
    /// <summary>What the clock is to go by from now on; nothing to go on as it is.</summary>
    public ClockSetting? Setting { get; init; }

    /// <summary>The node whose clock is followed.</summary>
    public string? Source { get; init; }

    /// <summary>The nodes whose clocks are outside of what was agreed on, and by how many microseconds.</summary>
    public IReadOnlyDictionary<string, long> Outside { get; init; } = new Dictionary<string, long>();

    /// <summary>By how much this node's own clock was outside.</summary>
    public long OwnOutsideUs { get; init; }
}

/// <summary>What a node's clock has to know of its group.</summary>
/// <param name="IsLeading">Whether this node leads.</param>
/// <param name="Term">Its term.</param>
/// <param name="Voters">The names of those who vote, this node among them if it does.</param>
internal sealed record ClockGroup(bool IsLeading, ulong Term, IReadOnlyCollection<string> Voters)
{
    /// <summary>The timestamp of the last log entry.</summary>
    public Timestamp Latest { get; init; }

    public int Majority => (Voters.Count / 2) + 1;
}

/// <summary>Settings of the synchronization, as in section <c>[clock]</c> of cluster.toml.</summary>
internal sealed record DisciplineOptions
{
    /// <summary>How far a wall clock may be from true time in a machine that is well kept.</summary>
    public long WallErrorUs { get; init; } = 100_000;

    /// <summary>How far this node's wall clock may be from cluster time before it is shown as out of bound.</summary>
    public long SkewUsMax { get; init; } = 100_000;

    /// <summary>Time from one round to the next, for predictions.</summary>
    public long IntervalUs { get; init; } = 30_000_000;
}
