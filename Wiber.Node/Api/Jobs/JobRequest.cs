using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Jobs;

/// <summary>A validated <see cref="LeaseRequest"/>, and its translation into a command.</summary>
internal sealed class JobRequest
{
    private readonly LeaseRequest _wanted;
    private readonly bool _hasPolicy;

    /// <exception cref="ProblemException">A field is out of range.</exception>
    public JobRequest(string group, string member, LeaseRequest wanted, StoredPolicy? policy = null)
    {
        (_wanted, _hasPolicy) = (wanted, policy is not null);
        GroupProblems.RequireRange(wanted.JoinedAt, "joinedAt", 1, long.MaxValue);
        GroupProblems.RequireRange(wanted.After, "after", 0, long.MaxValue);
        GroupProblems.RequireRange(wanted.Max, "max", 0, QueueLimits.JobsPerLease);
        SmallBody.RequireNoNull(wanted.Failed ?? [], "failed", GroupProblems.Invalid);
        long count = Count(wanted.Acknowledged, "acknowledged") + Count(wanted.Released, "released")
            + Count(wanted.Started, "started") + (wanted.Failed?.Count ?? 0);
        if (count > QueueLimits.ResultsPerCommand)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the request lists {count} acknowledged, released, started and failed jobs, "
                + $"which exceeds the limit of {QueueLimits.ResultsPerCommand}; split them across several requests"));
        }

        Outputs = wanted.Output is { } output ? [.. wanted.Outputs ?? [], output] : wanted.Outputs ?? [];
        Validate(Outputs);
        Validate(wanted.Progress ?? []);
        Validate(wanted.Printed);
        Retry = RetrySettings.OfQueue(policy, wanted.Attempts, wanted.PauseMs, wanted.PauseMsMax, wanted.DeadTopic);
        Poll = new ExchangeJobs(group, member, new LogIndex((ulong)wanted.JoinedAt), new LogIndex((ulong)wanted.After))
        {
            Max = wanted.Max,
            IsolatesSuspects = Retry.Attempts is not null,
            Backoff = Retry.Backoff,
        };
    }

    public RetrySettings Retry { get; }

    public IReadOnlyList<JobOutput> Outputs { get; }

    /// <summary>The command without the results.</summary>
    public ExchangeJobs Poll { get; }

    /// <exception cref="ProblemException">The member or its last lease is not of this cluster's history.</exception>
    public void RequireIssuedLease(MessageBroker broker)
    {
        if (Poll.JoinedAt <= broker.RestoredTo)
        {
            // The member came with a backup and is about to be removed. It must rejoin, whatever its last lease is.
            throw new ProblemException(GroupProblems.Of(GroupStatus.UnknownMember, Poll.Group, Poll.Member));
        }

        if (broker.AppliedIndex < Poll.After)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the field \"after\" is {Poll.After}, but the cluster has not issued a job lease with that number; "
                + "set it to the \"lease\" field of the last response, or to 0"));
        }
    }

    /// <summary>Creates the command with the results. It omits those of topics that were deleted or recreated.</summary>
    /// <param name="broker">Resolves the topics.</param>
    /// <param name="caller">The sender, which must be allowed to read them.</param>
    /// <param name="failures">The failures that are in the command, in its order.</param>
    public ExchangeJobs ToCommand(MessageBroker broker, Caller caller, out List<JobFailure> failures)
    {
        var partitions = new GroupPartitions(broker, caller);
        IEnumerable<JobResult> Resolve(IReadOnlyList<JobRange>? ranges, JobResultKind kind) =>
            from range in ranges ?? []
            let partition = partitions.Find(range.Topic, range.TopicNumber, range.Partition)
            where partition is not null
            let first = new JobId(partition.Value, range.Offset)
            select new JobResult(first, range.Count ?? 1, range.DelayMs is null ? kind : JobResultKind.Postponed)
            {
                DelayMs = range.DelayMs ?? 0,
            };

        failures = [];
        var attempts = new List<FailedAttempt>();
        foreach (JobFailure failure in _wanted.Failed ?? [])
        {
            if (partitions.Find(failure.Topic, failure.TopicNumber, failure.Partition) is { } partition)
            {
                int attemptsMax = Retry.FindDeadTopic(failure.Topic) is null ? 0 : Retry.Attempts!.Value;
                failures.Add(failure);
                attempts.Add(new FailedAttempt(new JobId(partition, failure.Offset), attemptsMax)
                {
                    Error = JobNote.Shorten(failure.Reason),
                });
            }
        }

        return Poll with
        {
            Results =
            [
                .. Resolve(_wanted.Started, JobResultKind.Started),
                .. Resolve(_wanted.Acknowledged, JobResultKind.Acknowledged),
                .. Resolve(_wanted.Released, JobResultKind.Released),
            ],
            Failures = attempts,
            UsesPolicy = attempts.Count > 0 && _hasPolicy && _wanted is { Attempts: null, PauseMs: null, PauseMsMax: null },
        };
    }

    /// <summary>Returns the progress by job, or null if the request reports none.</summary>
    public Dictionary<JobId, string>? ResolveProgress(MessageBroker broker, Caller caller)
    {
        if (_wanted.Progress is null)
        {
            return null;
        }

        var partitions = new GroupPartitions(broker, caller);
        var texts = new Dictionary<JobId, string>();
        foreach (JobProgress progress in _wanted.Progress.Where(each => each.Text.Length > 0))
        {
            if (partitions.Find(progress.Job.Topic, progress.Job.TopicNumber, progress.Job.Partition) is { } partition)
            {
                texts[new JobId(partition, progress.Job.Offset)] = progress.Text;
            }
        }

        return texts;
    }

    /// <summary>Returns the printed lines with their job, or null if the request has none of a job in the member's topics.</summary>
    public (JobId Job, PrintedLines Lines)? ResolvePrinted(MessageBroker broker, Caller caller, IReadOnlyList<string> topics) =>
        _wanted.Printed is { Job: var job } printed && topics.Contains(job.Topic)
        && new GroupPartitions(broker, caller).Find(job.Topic, job.TopicNumber, job.Partition) is { } partition
            ? (new JobId(partition, job.Offset), printed)
            : null;

    /// <summary>Validates the ranges of a field, and counts their jobs.</summary>
    /// <exception cref="ProblemException">A range is not valid.</exception>
    public static long Count(IReadOnlyList<JobRange>? ranges, string field)
    {
        SmallBody.RequireNoNull(ranges ?? [], field, GroupProblems.Invalid);
        long count = 0;
        foreach (JobRange range in ranges ?? [])
        {
            GroupProblems.RequireRange(range.Offset, "offset", 0, long.MaxValue - QueueLimits.ResultsPerCommand);
            GroupProblems.RequireRange(range.Count, "count", 1, QueueLimits.ResultsPerCommand);
            GroupProblems.RequireRange(range.DelayMs, "delayMs", 0, QueueLimits.DelayMsMax);
            if (range.DelayMs is not null && field != "released")
            {
                throw new ProblemException(GroupProblems.Invalid(
                    $"the field \"delayMs\" is not valid in \"{field}\"; to postpone a job, its worker lists it in \"released\""));
            }

            count += range.Count ?? 1;
        }

        return count;
    }

    private static void Validate(IReadOnlyList<JobOutput> outputs)
    {
        SmallBody.RequireNoNull(outputs, "outputs", GroupProblems.Invalid);
        GroupProblems.RequireRange(outputs.Count, "the number of outputs", 0, LeaseRequest.OutputsMax);
        foreach (JobOutput output in outputs)
        {
            GroupProblems.RequireRange(Count([output.Job], "output.job"), "the number of jobs in output.job", 1, 1);
            GroupProblems.RequireRange(output.Payload.Length, "the size of the output in bytes", 0, JobOutput.BytesMax);
            GroupProblems.RequireRange(
                Encoding.UTF8.GetByteCount(output.StandardError ?? ""), "the size of standardError in bytes", 0, JobOutput.StandardErrorBytesMax);
            GroupProblems.RequireRange(output.Attempt?.Number, "attempt.number", 1, int.MaxValue);
            GroupProblems.RequireRange(output.Attempt?.DurationMs, "attempt.durationMs", 0, JobAttempt.DurationMsMax);
            GroupProblems.RequireRange(output.Attempt?.Host.Length, "the length of attempt.host", 0, JobAttempt.HostCharsMax);
        }
    }

    private void Validate(PrintedLines? printed)
    {
        if (printed is not null)
        {
            SmallBody.RequireNoNull(printed.Lines, "printed.lines", GroupProblems.Invalid);
            GroupProblems.RequireRange(Count([printed.Job], "printed.job"), "the number of jobs in printed.job", 1, 1);
            GroupProblems.RequireRange(printed.Lease, "printed.lease", 1, _wanted.After);
            GroupProblems.RequireRange(printed.Attempt, "printed.attempt", 1, int.MaxValue - 1);
            GroupProblems.RequireRange(printed.First, "printed.first", 1, long.MaxValue - PrintedLines.CountMax);
            GroupProblems.RequireRange(printed.Lines.Count, "the number of printed.lines", 0, PrintedLines.CountMax);
            GroupProblems.RequireRange(printed.Lines.Sum(line => line.Length), "the total length of printed.lines", 0, PrintedLines.CharsMax);
        }
    }

    private static void Validate(IReadOnlyList<JobProgress> progress)
    {
        SmallBody.RequireNoNull(progress, "progress", GroupProblems.Invalid);
        GroupProblems.RequireRange(progress.Count, "the number of jobs in progress", 0, LeaseRequest.ProgressMax);
        GroupProblems.RequireRange(progress.Max(each => (int?)each.Text.Length), "the length of progress.text", 0, JobProgress.CharsMax);
    }
}
