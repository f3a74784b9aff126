using Wiber.Node.Clock;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Retention;

/// <summary>
/// The clock of every deletion by age: cluster time without recent gaps. A gap is cluster time that passed while this node did not
/// run, whether through sleep, downtime or a wrong date. It counts after <see cref="WaitMsMax"/> of running time, or after the age in
/// question if that is shorter. Until cluster time has been steady for that long on this node, a majority of the voters decides.
/// </summary>
/// <remarks>Any thread can read it.</remarks>
internal sealed class ExpiryClock : IBackgroundTask
{
    public const long WaitMsMax = TimeSpan.MillisecondsPerHour;

    /// <summary>A longer time between two readings is a gap, because some systems' monotonic clocks include sleep.</summary>
    public const long PauseUsMax = 30 * TimeSpan.MicrosecondsPerSecond;

    private const long GapUsMin = CalendarRule.StepUsMin;
    private const long SaveIntervalUs = TimeSpan.MicrosecondsPerMinute;
    private const int GapsMax = 32;

    private readonly Lock _gate = new();
    private readonly NumbersFile _file;
    private readonly SynchronizedClock _clock;
    private readonly Func<ClockReading> _clusterTime;
    private readonly Func<ElapsedTime> _elapsed;
    private readonly Func<long> _latestUs;

    /// <summary>The value of <see cref="_offsetUs"/> before each gap, and the running time at its end. Both ascend.</summary>
    private readonly List<(long OffsetUs, long EndUs)> _gaps = [];

    /// <summary>Cluster time minus running time.</summary>
    private long _offsetUs;
    private long _runningUs;
    private long _elapsedUs;

    /// <summary>The running time at the last jump of cluster time in either direction. A start counts as a jump.</summary>
    private long _steadySinceUs;
    private IReadOnlyList<SettledTime> _peers = [];
    private (long RunningUs, long OffsetUs, long LatestUs, bool HasGaps) _saved;

    /// <param name="disk">The node's folder.</param>
    /// <param name="clock">Exchanges the settled time with the peers.</param>
    /// <param name="clusterTime">Reads cluster time.</param>
    /// <param name="elapsed">Reads the monotonic clock.</param>
    /// <param name="latestUs">Reads the timestamp of the last log entry.</param>
    public ExpiryClock(IDisk disk, SynchronizedClock clock, Func<ClockReading> clusterTime, Func<ElapsedTime> elapsed, Func<long> latestUs)
    {
        (_clock, _clusterTime, _elapsed, _latestUs) = (clock, clusterTime, elapsed, latestUs);
        _elapsedUs = elapsed().Us;

        // Without the file, all earlier time is a gap: the last log entry may have been written right after one.
        _file = new NumbersFile(disk, StorageLayout.TimeGaps);
        if (_file.Read() is [var timeUs, .. var pairs])
        {
            _offsetUs = timeUs;
            _gaps = [.. pairs.Chunk(2).Select(pair => (pair[0], -pair[^1]))];
        }
    }

    public string Name => "time_gaps";

    /// <summary>Time without a leader is a gap too, because no consumer can finish its work then.</summary>
    public Func<bool> HasLeader { get; init; } = () => true;

    private long SteadyUs => _runningUs - _steadySinceUs;

    public ExpiryReading Read(long ageMs = WaitMsMax)
    {
        lock (_gate)
        {
            if (Advance() is not { } nowUs)
            {
                return new ExpiryReading(null, 0, _runningUs);
            }

            long settledUs = SteadyUs / 1_000 >= Math.Min(ageMs, WaitMsMax) ? nowUs : Math.Min(nowUs, FindMajorityUs(ageMs));
            return new ExpiryReading(settledUs, nowUs - settledUs, _runningUs);
        }
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        bool isDue;
        lock (_gate)
        {
            Advance();

            // An idle node does not write, so its idle time before a crash is part of the gap.
            isDue = Math.Abs(_offsetUs - _saved.OffsetUs) >= GapUsMin
                || (_runningUs - _saved.RunningUs >= SaveIntervalUs && (_saved.HasGaps || _saved.LatestUs != _latestUs()));
        }

        if (isDue)
        {
            Save();
        }

        return [];
    }

    public void Save()
    {
        if (_latestUs() == 0)
        {
            return;
        }

        long[] numbers;
        lock (_gate)
        {
            Advance();
            _saved = (_runningUs, _offsetUs, _latestUs(), _gaps.Count > 0);
            numbers = [_runningUs + _offsetUs, .. _gaps.SelectMany(gap => new[] { _runningUs + gap.OffsetUs, _runningUs - gap.EndUs })];
        }

        _file.TryWrite(numbers);
    }

    /// <summary>Every reading looks for a gap, because one can fall between two jobs of a round. Returns cluster time, if known.</summary>
    private long? Advance()
    {
        long elapsedUs = _elapsed().Us;
        if (!HasLeader())
        {
            _elapsedUs = elapsedUs;
            return null;
        }

        _runningUs += elapsedUs - _elapsedUs <= PauseUsMax ? elapsedUs - _elapsedUs : GapUsMin;
        _elapsedUs = elapsedUs;
        if (_clusterTime() is not { BoundUs: not null, TimeUs: var nowUs })
        {
            return null;
        }

        long offsetUs = nowUs - _runningUs;
        if (offsetUs - _offsetUs >= GapUsMin)
        {
            AddGap();
        }

        _steadySinceUs = Math.Abs(offsetUs - _offsetUs) >= GapUsMin ? _runningUs : _steadySinceUs;
        _offsetUs = offsetUs;
        ReadPeers();
        while (_gaps is [.., var corrected] && offsetUs <= corrected.OffsetUs)
        {
            _gaps.RemoveAt(_gaps.Count - 1);
        }

        while (_gaps is [var oldest, ..] && (_runningUs - oldest.EndUs) / 1_000 >= WaitMsMax)
        {
            _gaps.RemoveAt(0);
        }

        _clock.SettledUs = FindSettledUs(WaitMsMax);
        return nowUs;
    }

    private void AddGap()
    {
        _gaps.Add((_offsetUs, _runningUs));
        if (_gaps.Count > GapsMax)
        {
            // Merging extends the wait of the earlier gap, so it spares the oldest one and picks the shortest result.
            int later = Enumerable.Range(2, GapsMax - 1).MinBy(i => _gaps[i].EndUs - _gaps[i - 2].EndUs);
            _gaps[later - 1] = (_gaps[later - 1].OffsetUs, _gaps[later].EndUs);
            _gaps.RemoveAt(later);
        }
    }

    private void ReadPeers()
    {
        IReadOnlyList<SettledTime> peers = _clock.PeersSettled;
        if (peers.Count < _peers.Count && SteadyUs / 1_000 < WaitMsMax)
        {
            // The removed voters may be the only ones that know of a gap, so it becomes this node's own, and is saved in the next round.
            long settledUs = Math.Min(FindMajorityUs(WaitMsMax), FindSettledUs(WaitMsMax));
            _gaps.Clear();
            _gaps.Add((settledUs - _runningUs, _steadySinceUs));
            _saved = default;
        }

        _peers = peers;
    }

    /// <summary>
    /// The settled time that a majority of the voters has reached. One node's value is not enough: its downtime need not be a gap for
    /// the cluster, and it may have missed the correction of a wrong date. Every majority has a voter that saw that correction, if
    /// a message was committed after it.
    /// </summary>
    private long FindMajorityUs(long ageMs)
    {
        long monotonicUs = _clock.Source.MonotonicUs;
        return _peers.Select(FindCurrentUs).Append(FindSettledUs(ageMs)).Order().ElementAt(_peers.Count / 2);

        // A value from before the last jump may be as outdated as this node's.
        long FindCurrentUs(SettledTime peer) => monotonicUs - peer.RequestedUs is var sinceUs && sinceUs <= SteadyUs ? peer.Us + sinceUs : 0;
    }

    private long FindSettledUs(long ageMs)
    {
        foreach ((long offsetUs, long endUs) in _gaps)
        {
            if ((_runningUs - endUs) / 1_000 < ageMs)
            {
                return _runningUs + offsetUs;
            }
        }

        return _runningUs + _offsetUs;
    }
}

/// <summary>A reading of the <see cref="ExpiryClock"/> for one age.</summary>
/// <param name="TimeUs">Cluster time without the gaps that do not count yet; null without cluster time or a leader.</param>
/// <param name="GapsUs">The length of those gaps.</param>
/// <param name="RunningUs">The running time of this process.</param>
internal readonly record struct ExpiryReading(long? TimeUs, long GapsUs, long RunningUs);
