using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>Decides from successive lists when a problem is new, worse or has ended. It is pure: no task, clock or I/O.</summary>
/// <remarks>
/// Each level of a problem is debounced separately, so a brief error during a lasting warning is not reported. Only observed time
/// counts: a timer stands still while a list cannot tell whether its problem exists.
/// </remarks>
internal sealed class ProblemTracker
{
    /// <summary>Longer than an election.</summary>
    public const long ErrorDelayMs = 30_000;

    /// <summary>Longer than the restart of a node or a worker.</summary>
    public const long WarningDelayMs = 60_000;

    public const long EndDelayMs = 30_000;

    /// <summary>Only the leader counts a worker's failures, so a new leader needs some backoffs to find it again.</summary>
    public const long WorkerEndDelayMs = 15 * 60_000;

    /// <summary>A count is worse when it has grown by this factor, so a bad night sends a few alerts at any size.</summary>
    public const int GrowthFactor = 10;

    /// <summary>After this time any growth is worse, so that old dead jobs do not hide those of the next night.</summary>
    public const long SlowGrowthMs = 6 * 3_600_000;

    /// <summary>
    /// The longest time for which a node watches before it reports a <see cref="ClusterFinding.IsTimed"/> problem.
    /// </summary>
    public const long WarmUpMs = 2 * 3_600_000;

    /// <summary>A node reports this many problems of one kind.</summary>
    public const int PerKindMax = 20;

    /// <summary>A longer gap between two lists, as after a suspension of the process, was not observed.</summary>
    private const long StepMsMax = 15_000;

    private readonly SortedDictionary<string, Problem> _problems = new(StringComparer.Ordinal);
    private long? _observedMs;

    /// <param name="list">The current problems.</param>
    /// <param name="nowMs">Elapsed time.</param>
    public List<(AlertChange Change, ClusterFinding Finding)> Observe(ProblemList list, long nowMs)
    {
        long stepMs = Math.Min(nowMs - (_observedMs ?? nowMs), StepMsMax);
        _observedMs = nowMs;

        // Without a leader, the warnings are consequences of the error that says so.
        ILookup<string, ClusterFinding> found = list.Problems
            .Where(each => list.Term is not null || each.Severity == FindingSeverity.Error).ToLookup(each => each.Key);
        foreach (IGrouping<string, ClusterFinding> findings in found)
        {
            _problems.TryAdd(findings.Key, new Problem());
        }

        HashSet<(string, int)> truncated =
            [.. list.Problems.GroupBy(KindOf).Where(kind => kind.Count() >= PerKindMax).Select(kind => kind.Key)];
        var changes = new List<(AlertChange, ClusterFinding)>();
        foreach ((string key, Problem problem) in _problems.ToArray())
        {
            problem.Advance(found[key], list.Term, nowMs, stepMs, IsKnownAbsent);
            ClusterFinding[] runs = found[key].Any(each => each.Check == WorkFindings.DeadJobsCheck)
                ? problem.Schedules.TakeNew([.. list.FailedSchedules.Where(each => each.Finding.Key == key)])
                : [];
            if (list is { Term: not null, FailedSchedules.Count: < PerKindMax })
            {
                problem.Schedules.NoteOnly(list.FailedSchedules);
            }

            if (problem.Decide(nowMs, hasNewRun: runs.Length > 0) is var (change, finding))
            {
                changes.Add((change, runs.FirstOrDefault() ?? finding));
                changes.AddRange(runs.Skip(1).Select(run => (AlertChange.Worse, run)));
            }

            if (problem.IsEmpty)
            {
                _problems.Remove(key);
            }
        }

        return changes;

        // A leader that started recently, and has not confirmed a timed problem, may still be measuring its duration.
        bool IsKnownAbsent(Level level) => list.Term is not null
            && !list.SilentNodes.Contains(level.Finding.Target)
            && !truncated.Contains(KindOf(level.Finding))
            && !(level.Finding.IsTimed && level.Term != list.Term && list.LeaderUptimeMs < WarmUpMs);
    }

    private static (string, int) KindOf(ClusterFinding finding) => (finding.Key.Split('/', 2)[0], finding.Rank);

    private sealed class Problem
    {
        private readonly SortedDictionary<(FindingSeverity, int), Level> _levels = [];
        private readonly RelapseWatch _relapses = new();
        private Level? _reported;
        private long _reportedMs;
        private long _lowestCount;

        public ReportedSchedules Schedules { get; } = new();

        public bool IsEmpty => _levels.Count == 0;

        public void Advance(
            IEnumerable<ClusterFinding> findings, long? term, long nowMs, long stepMs, Func<Level, bool> isKnownAbsent)
        {
            ILookup<(FindingSeverity, int), ClusterFinding> present = findings.ToLookup(OrderOf);
            foreach (((FindingSeverity, int) order, Level level) in _levels.Where(each => !present.Contains(each.Key)).ToArray())
            {
                level.IsPresent = false;
                level.AbsentMs += isKnownAbsent(level) ? stepMs : 0;
                bool isRecounted = level.Finding.Check == WorkFindings.WorkerCheck && level.Term != term;
                if (level.AbsentMs >= (isRecounted ? WorkerEndDelayMs : EndDelayMs))
                {
                    _levels.Remove(order);
                }
            }

            foreach (IGrouping<(FindingSeverity, int), ClusterFinding> same in present)
            {
                ClusterFinding finding =
                    same.First() with { Message = string.Join("; ", same.Select(each => each.Message).Distinct()) };
                _levels.TryAdd(same.Key, new Level(finding, nowMs));
                Level level = _levels[same.Key];
                level.PresentMs += level.IsPresent ? stepMs : 0;
                (level.Finding, level.Term, level.IsPresent, level.AbsentMs) = (finding, term, true, 0);
            }
        }

        public (AlertChange, ClusterFinding)? Decide(long nowMs, bool hasNewRun)
        {
            if (_levels.Values.LastOrDefault(level => level.IsConfirmed) is not { } worst)
            {
                return IsEmpty && _reported is not null ? (AlertChange.Ended, _reported.Finding) : null;
            }

            long count = worst.Finding.Count;
            bool hasRelapsed = worst.Finding.Check == WorkFindings.DeadJobsCheck && _relapses.Observe(worst.Finding, nowMs);
            AlertChange? change = _reported is null ? AlertChange.New
                : OrderOf(worst.Finding).CompareTo(OrderOf(_reported.Finding)) > 0 || hasNewRun || hasRelapsed
                    || (worst == _reported && HasGrown(count, nowMs))
                    ? AlertChange.Worse
                    : null;

            // An improvement lowers the baseline without an alert, so that a relapse is reported.
            if (change is not null || worst != _reported)
            {
                (_reported, _reportedMs, _lowestCount) = (worst, nowMs, count);
                _relapses.NoteReported(nowMs);
            }

            _lowestCount = Math.Min(_lowestCount, count);

            // Old dead jobs must not hide that the next night's jobs keep failing.
            Level? subject = change is not null ? worst
                : worst.IsPresent && nowMs - _reportedMs >= SlowGrowthMs
                    ? _levels.Values.LastOrDefault(level => level is { IsPresent: true, IsConfirmed: true } && level != worst
                        && level.AppearedMs > _reportedMs)
                    : null;
            if (subject is null)
            {
                return null;
            }

            _reportedMs = nowMs;
            return (change ?? AlertChange.Worse, subject.Finding);
        }

        private static (FindingSeverity, int) OrderOf(ClusterFinding finding) => (finding.Severity, finding.Rank);

        private bool HasGrown(long count, long nowMs) => count > _lowestCount
            && nowMs - _reportedMs >= (count >= GrowthFactor * _lowestCount ? WarningDelayMs : SlowGrowthMs);
    }

    /// <summary>One severity and rank of a problem.</summary>
    private sealed class Level(ClusterFinding finding, long appearedMs)
    {
        public long AppearedMs => appearedMs;

        public ClusterFinding Finding { get; set; } = finding;

        /// <summary>The term in which it was last seen.</summary>
        public long? Term { get; set; }

        public bool IsPresent { get; set; }

        /// <summary>Short absences do not reset it, so a flapping problem is reported once.</summary>
        public long PresentMs { get; set; }

        public long AbsentMs { get; set; }

        /// <summary>No failover or restart makes a job dead, so that needs no delay.</summary>
        public bool IsConfirmed => Finding.Check == WorkFindings.DeadJobsCheck
            || PresentMs >= (Finding.Severity == FindingSeverity.Error ? ErrorDelayMs : WarningDelayMs);
    }
}
