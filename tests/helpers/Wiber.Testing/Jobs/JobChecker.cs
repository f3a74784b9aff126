namespace Wiber.Testing.Jobs;

/// <summary>Checks a <see cref="JobHistory"/> against the guarantees of groups and queues. It uses no product code.</summary>
public sealed class JobChecker
{
    /// <summary>A queue's worker must acknowledge a finished job within this many microseconds, even during a failover.</summary>
    private const long AcknowledgementDelayMax = 5_000_000;

    private readonly JobHistory _history;
    private readonly ILookup<int, RecordedAttempt> _attempts;
    private readonly ILookup<int, int> _deadLetters;
    private readonly Dictionary<string, WorkerStop> _stops;
    private readonly List<JobFinding> _findings = [];

    private JobChecker(JobHistory history)
    {
        _history = history;
        _attempts = history.Attempts.OrderBy(each => each.Began).ToLookup(each => each.Job);
        _deadLetters = history.DeadLetters.ToLookup(job => job);
        _stops = history.Stops.ToDictionary(each => each.Worker);
    }

    /// <summary>Returns every violation.</summary>
    public static IReadOnlyList<JobFinding> Check(JobHistory history)
    {
        var checker = new JobChecker(history);
        foreach (PublishedJob job in history.Jobs)
        {
            checker.CheckOutcome(job);
            checker.CheckAcknowledgement(job);
            checker.CheckRepeats(job);
        }

        foreach (IGrouping<object, PublishedJob> jobs in history.Jobs.GroupBy(job => job.Key ?? (object)job.Number))
        {
            checker.CheckOverlap(jobs);
            foreach ((PublishedJob earlier, PublishedJob later) in jobs.Zip(jobs.Skip(1)))
            {
                checker.CheckOrder(earlier, later);
            }
        }

        return checker._findings;
    }

    private void CheckOutcome(PublishedJob job)
    {
        bool hasSucceeded = _attempts[job.Number].Any(each => each.Succeeded);
        int deadLetters = _deadLetters[job.Number].Count();
        int failures = _attempts[job.Number].Count(each => each.Failed);
        if (deadLetters == 0 && !hasSucceeded)
        {
            Add(JobViolation.Unfinished, job, "neither succeeded nor is a dead letter");
        }
        else if (deadLetters > 1 || (deadLetters == 1 && hasSucceeded))
        {
            Add(JobViolation.WrongDeadLetter, job, hasSucceeded ? "succeeded and is a dead letter" : "was dead-lettered twice");
        }
        else if (deadLetters == 1 && (failures == 0 || failures + CountKills(job) < _history.AttemptLimit))
        {
            Add(JobViolation.WrongDeadLetter, job, $"is a dead letter after {failures} of {_history.AttemptLimit} failures");
        }
    }

    /// <summary>A crash counts as an attempt, and can precede the job's first record. So any kill may account for one.</summary>
    private int CountKills(PublishedJob job) =>
        _history.Stops.Count(stop => stop.IsKill && stop.Time > job.Published && !(stop.Time > job.Acknowledged));

    private void CheckAcknowledgement(PublishedJob job)
    {
        if (job.Acknowledged is not { } acknowledged)
        {
            Add(JobViolation.NotAcknowledged, job, "was never acknowledged");
        }
        else if (_attempts[job.Number].FirstOrDefault(each => each.Began > acknowledged) is { } late)
        {
            Add(JobViolation.BeganAfterAcknowledgement, job, $"began on {late.Worker} after its acknowledgement");
        }
        else if (FindFinish(job) > acknowledged)
        {
            Add(JobViolation.AcknowledgedEarly, job, "was acknowledged before it finished");
        }
    }

    /// <summary>In a queue, only a crash may repeat a finished job. A group also repeats uncommitted work.</summary>
    private void CheckRepeats(PublishedJob job)
    {
        IEnumerable<RecordedAttempt> attempts = _history.IsQueue ? _attempts[job.Number] : [];
        foreach ((RecordedAttempt done, RecordedAttempt next) in attempts.Zip(attempts.Skip(1)))
        {
            bool isLostInCrash = _stops.GetValueOrDefault(done.Worker) is { IsKill: true } kill
                && kill.Time < next.Began
                && kill.Time < done.Ended + AcknowledgementDelayMax;
            if (done.Succeeded && !isLostInCrash)
            {
                Add(JobViolation.Repeated, job, $"ran again on {next.Worker}, though it succeeded on {done.Worker}");
            }
        }
    }

    /// <summary>No two attempts of one key, or of one job without a key, run at once.</summary>
    private void CheckOverlap(IEnumerable<PublishedJob> jobs)
    {
        (PublishedJob Job, RecordedAttempt Attempt)[] runs =
        [
            .. jobs.SelectMany(job => _attempts[job.Number], (job, attempt) => (job, attempt)).OrderBy(run => run.attempt.Began),
        ];
        for (int i = 1; i < runs.Length; i++)
        {
            // An interrupted attempt ran at least until its worker was stopped.
            RecordedAttempt running = runs[i - 1].Attempt;
            if (runs[i].Attempt.Began < (running.Ended ?? _stops.GetValueOrDefault(running.Worker)?.Time))
            {
                Add(JobViolation.Overlap, runs[i].Job, $"began while job {running.Job} was running on {running.Worker}");
            }
        }
    }

    /// <summary>
    /// A job begins only after its predecessor has finished. A queue never returns to the predecessor. A group may replay from
    /// its committed offset, but must then run the later job again too.
    /// </summary>
    private void CheckOrder(PublishedJob earlier, PublishedJob later)
    {
        RecordedAttempt[] attempts = [.. _attempts[later.Number]];
        if (attempts.Length == 0)
        {
            return;
        }

        if (!(FindFinish(earlier) <= attempts[0].Began))
        {
            Add(JobViolation.OutOfOrder, later, $"began before job {earlier.Number} of key {later.Key} had finished");
        }
        else if (_attempts[earlier.Number].Last().Began > attempts[_history.IsQueue ? 0 : ^1].Began)
        {
            Add(JobViolation.OutOfOrder, later, $"was followed by the earlier job {earlier.Number} of key {later.Key}");
        }
    }

    /// <summary>The end of a job's first success, or of a dead letter's last attempt; null if it has neither.</summary>
    private long? FindFinish(PublishedJob job) =>
        _attempts[job.Number].FirstOrDefault(each => each.Succeeded)?.Ended
        ?? (_deadLetters.Contains(job.Number) && _attempts[job.Number].LastOrDefault() is { } last
            ? last.Ended ?? last.Began
            : null);

    private void Add(JobViolation violation, PublishedJob job, string text) => _findings.Add(new(violation, job.Number, text));
}

/// <summary>A guarantee that a job violated.</summary>
public sealed record JobFinding(JobViolation Violation, int Job, string Text);

/// <summary>The kinds of <see cref="JobFinding"/>.</summary>
public enum JobViolation
{
    Unfinished,
    WrongDeadLetter,
    NotAcknowledged,
    AcknowledgedEarly,
    BeganAfterAcknowledgement,
    Repeated,
    Overlap,
    OutOfOrder,
}
