using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using JobStatus = Wiber.Client.Api.Groups.JobStatus;

namespace Wiber.Simulation.Checks.Models;

// No second has more starts than the rate limit and a tenth, and no job misses its deadline early.
internal sealed partial class QueueModel
{
    /// <summary>The limit and the deadline that workers declare. The model does not trust those in the log.</summary>
    public const int StartsPerSecond = 10;

    public const int StartWithinMs = 3_000;

    /// <summary>Timestamps run a tenth slower while they are ahead, and the clocks drift.</summary>
    private const long WaitUsMin = StartWithinMs * 800L;

    private readonly Queue<long> _startsUs = new();

    public int LimitedStartCount { get; private set; }

    public int OverdueCount { get; private set; }

    private void CheckRate(LogIndex index)
    {
        if (_policy is not { Rate.IsLimit: true })
        {
            return;
        }

        LimitedStartCount++;
        _startsUs.Enqueue(_nowUs);
        while (_nowUs - _startsUs.Peek() >= TimeSpan.MicrosecondsPerSecond)
        {
            _startsUs.Dequeue();
        }

        Check.That(_startsUs.Count <= StartsPerSecond * 11 / 10, $"entry {index} exceeds the rate limit: {_startsUs.Count} starts in a second");
    }

    private void NoteWaiting()
    {
        foreach (ModelJob job in _jobs)
        {
            job.WaitingSinceUs = job is { Holder: null, DelayedUntilUs: null } ? job.WaitingSinceUs ?? _nowUs : null;
        }
    }

    private GroupStatus Enforce(LogIndex index, EnforceDeadline command)
    {
        _scan = command.Scan;
        foreach (ModelJob job in FindJobs(command.Overdue).Where(job => job is { End: null, HasFailedForGood: false }))
        {
            if (FindTracked(job.Id) is { HasFailedForGood: true })
            {
                long waitedUs = _nowUs - Math.Max(job.WaitingSinceUs ?? _nowUs, job.DueUs);
                Check.That(!_isPaused && waitedUs >= WaitUsMin, $"entry {index} ends {job.Id} before its deadline, after {waitedUs} us");
                job.HasFailedForGood = true;
                _withResult.Add(job.Id);
                OverdueCount++;
            }
        }

        foreach ((JobId id, JobId? letter) in command.Dead)
        {
            if (_all[id] is { End: null } job && Find(id).Status == JobStatus.Dead)
            {
                Check.That(job is { HasFailedForGood: true, Holder: null }, $"entry {index} ends {id}, which is not overdue");
                Bury(index, job, letter);
            }
        }

        return GroupStatus.Steered;
    }
}
