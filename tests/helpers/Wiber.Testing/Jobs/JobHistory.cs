using System.Globalization;

namespace Wiber.Testing.Jobs;

/// <summary>What happened to the jobs of one run. All times are Unix microseconds from the wall clock of one machine.</summary>
/// <param name="Jobs">The jobs, in the order in which they were published.</param>
/// <param name="Attempts">The attempts that the workers recorded.</param>
/// <param name="Stops">The workers that were stopped or killed.</param>
/// <param name="DeadLetters">The job numbers in the dead-letter topic.</param>
/// <param name="AttemptLimit">The number of attempts after which the workers dead-letter a job.</param>
/// <param name="IsQueue">Whether jobs were acknowledged one by one, instead of by committing offsets.</param>
public sealed record JobHistory(
    IReadOnlyList<PublishedJob> Jobs,
    IReadOnlyList<RecordedAttempt> Attempts,
    IReadOnlyList<WorkerStop> Stops,
    IReadOnlyList<int> DeadLetters,
    int AttemptLimit,
    bool IsQueue)
{
    /// <summary>Gets the current time in the unit of a history.</summary>
    public static long Now => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
}

/// <summary>A job that the cluster stored.</summary>
/// <param name="Number">Its number.</param>
/// <param name="Key">Its key, or null.</param>
/// <param name="Published">When the publish request was sent.</param>
/// <param name="Acknowledged">When the cluster first reported it as acknowledged, or null if it never did.</param>
public sealed record PublishedJob(int Number, string? Key, long Published, long? Acknowledged);

/// <summary>The moment just before a worker was killed or asked to stop.</summary>
public sealed record WorkerStop(string Worker, long Time, bool IsKill);

/// <summary>One run of a job. <paramref name="Ended"/> is null if it was interrupted.</summary>
public sealed record RecordedAttempt(string Worker, int Job, long Began, long? Ended = null, bool Succeeded = false)
{
    /// <summary>Gets whether the job itself reported a failure.</summary>
    public bool Failed => Ended is not null && !Succeeded;

    /// <summary>
    /// Parses the workers' records. A job writes <c>WORKER JOB BEGAN</c> as its first action, and
    /// <c>WORKER JOB BEGAN ENDED ok|failed</c> as its last.
    /// </summary>
    /// <exception cref="FormatException">A line has neither form.</exception>
    public static RecordedAttempt[] Parse(IEnumerable<string> lines) =>
    [
        .. lines.Select(ParseLine)
            .GroupBy(each => (each.Worker, each.Job, each.Began), (_, records) => records.MaxBy(each => each.Ended)!),
    ];

    private static RecordedAttempt ParseLine(string line) => line.Split(' ') switch
    {
        [var worker, var job, var began] => new(worker, (int)Number(job), Number(began)),
        [var worker, var job, var began, var ended, var outcome and ("ok" or "failed")] =>
            new(worker, (int)Number(job), Number(began), Number(ended), outcome == "ok"),
        _ => throw new FormatException($"\"{line}\" is not a record of an attempt"),
    };

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
