using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// Keeps the largest causes of each queue's dead jobs for the status, which is polled. One call examines a bounded number of jobs, and
/// the next call continues. Thread-safe.
/// </summary>
internal sealed class DeadCauseScan(MessageBroker broker, ClockSynchronizer clocks, ProgressTable progress)
{
    public const int JobsPerCall = 2_500;

    private const int NamedCausesMax = 3;
    private const int ReadBytesPerJob = 4 << 10;

    /// <summary>
    /// While jobs keep dying, each job of a queue delays its next count by this time, which bounds the share of CPU time.
    /// </summary>
    private const long PauseUsPerJob = 500;

    /// <summary>A queue with at most this many dead jobs is counted after every change.</summary>
    private const int SmallCount = 100;

    private readonly Dictionary<string, Result> _results = [];
    private Pass? _pass;

    /// <summary>
    /// Returns the causes of those queues that have been counted since their dead jobs were last retried or cancelled.
    /// </summary>
    public Dictionary<string, JobCause[]> Advance(IReadOnlyDictionary<string, FailedJobs> queues)
    {
        lock (_results)
        {
            foreach ((string queue, Result result) in _results.ToArray())
            {
                if (!HasOnlyGrown(result.Dead, queues.GetValueOrDefault(queue)))
                {
                    _results.Remove(queue);
                }
            }

            _pass = _pass is not null && HasOnlyGrown(_pass.Dead, queues.GetValueOrDefault(_pass.Queue)) ? _pass : null;
            for (int budget = JobsPerCall; budget > 0 && (_pass ??= Begin(queues)) is { } pass;)
            {
                _pass = Continue(pass, ref budget);
            }

            return _results.ToDictionary(each => each.Key, each => each.Value.Causes);
        }
    }

    private static bool HasOnlyGrown(FailedJobs before, FailedJobs now) => now == before || now.Count > before.Count;

    private Pass? Begin(IReadOnlyDictionary<string, FailedJobs> queues) => queues
        .Where(each => !_results.TryGetValue(each.Key, out Result? known) || (known.Dead != each.Value
            && (known.Dead.Count <= SmallCount
                || Math.Abs(clocks.Timestamp.Us - known.EndedUs) > known.Dead.Count * PauseUsPerJob)))
        .OrderBy(each => each.Value.Count)
        .Select(each => new Pass(each.Key, each.Value, new CauseCounter(), default))
        .FirstOrDefault();

    /// <summary>Returns null when the pass has ended.</summary>
    private Pass? Continue(Pass pass, ref int budget)
    {
        var reader = new JobReader(broker, clocks, progress, Caller.Cluster, pass.Queue);
        foreach ((string topic, FoundJob job) in new FailedJobScan(broker, Caller.Cluster, pass.Queue).List(
            pass.Next, JobStatus.Dead))
        {
            if (budget-- <= 0)
            {
                return pass with { Next = job.Id };
            }

            // The causes must not add up to more than the problem's count.
            if (job.Status == JobStatus.Dead && job.State?.FailedUs <= pass.Dead.Latest.State?.FailedUs)
            {
                long readBytes = reader.ReadBytes;
                JobCause cause = reader.DescribeCause(topic, job);
                pass.Causes.Add(cause with { Text = JobError.Summarize(cause.Text), Job = null, Error = null });
                budget -= (int)((reader.ReadBytes - readBytes) / ReadBytesPerJob);
            }
        }

        if (pass.Causes.TryBeginSecondPass())
        {
            return pass with { Next = default };
        }

        _results[pass.Queue] = new Result(pass.Dead, pass.Causes.List(NamedCausesMax), clocks.Timestamp.Us);
        return null;
    }

    private sealed record Pass(string Queue, FailedJobs Dead, CauseCounter Causes, JobId Next);

    private sealed record Result(FailedJobs Dead, JobCause[] Causes, long EndedUs);
}
