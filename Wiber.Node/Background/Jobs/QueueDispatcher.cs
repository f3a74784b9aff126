using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// Coordinates the concurrent lease requests of one queue on the leader. It lets a scan continue after scans that are not applied
/// yet, so that requests are pipelined, and keeps idle workers from all proposing for the same job. The state machine rejects a
/// scan that does not fit, and selects the jobs of every lease. It cannot tell which of them are overdue, because that takes a read of
/// the log, so the dispatcher proposes no lease until <see cref="StartDeadlineJob"/> has ended those.
/// </summary>
internal sealed class QueueDispatcher(MessageBroker broker)
{
    private const int ScanJobsMin = 256;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, long[]> _scannedTo = [];
    private readonly HashSet<JobScan> _scans = new(ReferenceEqualityComparer.Instance);
    private int _claimed;

    /// <summary>
    /// Returns the command with the scan that it needs, or null if it would change nothing. The caller must queue the command
    /// for the log before the next call, and pass it to <see cref="End"/> afterward.
    /// </summary>
    /// <param name="command">The command, without a scan.</param>
    /// <param name="outlook">The current outlook.</param>
    /// <param name="isRepeated">
    /// Whether the request has already tried in vain, so that it scans further and yields to no other.
    /// </param>
    /// <param name="random">Selects the first topic to scan.</param>
    public ExchangeJobs? TryBegin(ExchangeJobs command, QueueOutlook outlook, bool isRepeated, ulong random)
    {
        bool hasResults = command.Results.Count + command.Failures.Count > 0;
        if (outlook is { HasDeadline: true, HasUnreceived: false } && broker.FindOverdue(command.Group, max: 1) is not null)
        {
            return hasResults ? command with { Max = 0 } : null;
        }

        JobScan? scan = Scan(command, outlook, isRepeated, random);
        bool hasJobs = outlook.AvailableCount > (isRepeated ? 0 : Volatile.Read(ref _claimed));
        if (scan is null && !hasResults && !hasJobs && !outlook.HasUnreceived)
        {
            return null;
        }

        Interlocked.Add(ref _claimed, command.Max);
        return command with { Scan = scan };
    }

    /// <summary>Records that a command is no longer in flight. Thread-safe.</summary>
    /// <param name="command">The result of <see cref="TryBegin"/>.</param>
    /// <param name="outcome">Null if the command was rejected, or if its outcome is unknown.</param>
    public void End(ExchangeJobs command, QueueOutcome? outcome)
    {
        Interlocked.Add(ref _claimed, -command.Max);
        lock (_gate)
        {
            // The scans after one that was not applied will not be applied either: start again from the replicated offsets.
            if (command.Scan is { } scan && _scans.Remove(scan) && (_scans.Count == 0 || outcome?.IsScanApplied != true))
            {
                _scans.Clear();
                _scannedTo.Clear();
            }
        }
    }

    private JobScan? Scan(ExchangeJobs command, QueueOutlook outlook, bool isRepeated, ulong random)
    {
        // A dispatcher ends with its last request, so a counter would restart at the same topic and starve the others.
        int first = outlook.Backlogs.Count > 1 ? (int)(random % (ulong)outlook.Backlogs.Count) : 0;
        for (int i = 0; i < outlook.Backlogs.Count; i++)
        {
            TopicBacklog backlog = outlook.Backlogs[(first + i) % outlook.Backlogs.Count];
            IReadOnlyList<long> applied = backlog.ScanOffsets;
            long capacity;
            lock (_gate)
            {
                capacity = outlook.Capacity - _scans.Sum(scan => scan.JobCount);
                long ready = backlog.ReadyCount + _scans.Where(scan => scan.Topic == backlog.Topic).Sum(scan => scan.JobCount);
                if (capacity <= 0 || ready - _claimed >= command.Max)
                {
                    continue;
                }

                if (_scannedTo.TryGetValue(backlog.Topic, out long[]? ahead) && ahead.Length == backlog.ScanOffsets.Count)
                {
                    backlog = backlog with { ScanOffsets = [.. ahead.Zip(backlog.ScanOffsets, Math.Max)] };
                }
            }

            int wanted = isRepeated ? QueueLimits.JobsPerScan : Math.Max(ScanJobsMin, command.Max);
            if (broker.ScanJobs(command.Group, backlog, (int)Math.Min(wanted, capacity)) is { } read)
            {
                JobScan scan = read.After(applied, backlog.ScanOffsets);
                NoteScanned(backlog, scan);
                return scan;
            }
        }

        return null;
    }

    private void NoteScanned(TopicBacklog backlog, JobScan scan)
    {
        long[] offsets = [.. backlog.ScanOffsets];
        foreach (ScannedRange range in scan.Ranges.Where(range => range.Partition < offsets.Length))
        {
            offsets[range.Partition] = range.To;
        }

        lock (_gate)
        {
            _scannedTo[scan.Topic] = offsets;
            _scans.Add(scan);
        }
    }
}
