using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Jobs;

/// <summary>Selects jobs. Without any condition, it selects the unfinished ones.</summary>
internal sealed record JobQuery(JobStatus? Status, byte[]? Key, byte[]? Id)
{
    private const int LimitDefault = 100;
    private const int TextCharsMax = JobError.CharsMax;

    /// <summary>The id of a run, or any other prefix of ids.</summary>
    public string? Run { get; private init; }

    /// <summary>No selected job was published, or has failed, before this timestamp.</summary>
    public long? SinceUs { get; private init; }

    /// <summary>No selected job was published at or after this timestamp.</summary>
    public long? UntilUs { get; private init; }

    /// <summary>A part of the reason of each selected job's error.</summary>
    public string? Error { get; private init; }

    /// <summary>The id of the cause of each selected job's error.</summary>
    public string? Cause { get; private init; }

    /// <summary>No selected job has failed after this timestamp.</summary>
    public long? AsOfUs { get; init; }

    /// <summary>Whether only dead and retrying jobs can match, so that <see cref="MatchesFailure"/> decides.</summary>
    public bool SelectsFailures => Error is not null || Cause is not null || AsOfUs is not null;

    private ShownPeriod? Period { get; init; }

    public bool HasPeriod => Run is not null || (SinceUs ?? UntilUs) is not null;

    public static JobStatus? ParseStatus(HttpRequest request) =>
        Query.Text(request, "state") is null
            ? null
            : JobStatusNames.Parse(Query.Choice(request, "state", JobStatusNames.All.AsSpan(..^1)));

    public static int ParseLimit(HttpRequest request) =>
        (int)(Query.Number(request, "limit", 1, JobPage.JobsMax) ?? LimitDefault);

    /// <exception cref="ProblemException">The text is too long.</exception>
    public static string? ParseText(HttpRequest request, string name) =>
        Query.Text(request, name) is var text && text?.Length > TextCharsMax
        ? throw new ProblemException(
            Problem.InvalidArgument($"{name} has {text.Length} characters, but the limit is {TextCharsMax}"))
        : text;

    /// <exception cref="ProblemException">A parameter is not valid.</exception>
    public static JobQuery Parse(HttpRequest request, ScheduleTable schedules, ClockSynchronizer clocks, RunReader runs)
    {
        var period = new ShownPeriod(Query.Time(request, "since"), Query.Time(request, "until"), clocks);
        var query = new JobQuery(
            ParseStatus(request), Query.Utf8(request, "key", int.MaxValue),
            Query.Utf8(request, "id", MessageBatchLimits.IdBytesMax))
        {
            // Jobs show calendar time, which differs from their timestamps after a clock step.
            SinceUs = period.SinceUs is { } since ? clocks.FindTimestamp(new CalendarTime(since)).Us : null,
            UntilUs = period.UntilUs is { } until ? clocks.FindLastTimestamp(new CalendarTime(until)).Us : null,
            Period = period,
            Error = ParseText(request, "error"),
            Cause = ParseText(request, "cause"),
            AsOfUs = Query.Number(request, "asOf", 0, long.MaxValue),
        }.Validate();
        return Query.Text(request, "run") is not { } run ? query
            : run.Contains('/', StringComparison.Ordinal) ? query with { Run = runs.Find(run)?.Id ?? run }
            : query.WithRun(run, schedules, Caller.Of(request), runs);
    }

    /// <exception cref="ProblemException">The conditions can match no job.</exception>
    public JobQuery Validate() =>
        SelectsFailures && Status is { } status && !FailedJobScan.Includes(status) ? throw new ProblemException(
            Problem.InvalidArgument($"errors and causes select dead or retrying jobs, so the state cannot be {status.ToName()}"))
        : Cause is not null && !ErrorCause.IsId(Cause) ? throw new ProblemException(Problem.InvalidArgument(
            $"\"{Cause}\" is not the ID of a cause, which has {ErrorCause.IdChars} hexadecimal digits; select a text by the error instead"))
        : this;

    /// <summary>Whether a job from a <see cref="FailedJobScan"/> is selected. It reads the message only if a condition needs it.</summary>
    public bool MatchesFailure(JobReader reader, string topic, FoundJob job)
    {
        JobState state = job.State!.Value;
        JobMessage? FindMessage() => reader.FindMessage(topic, job);

        return FailedJobScan.Includes(job.Status) && job.Status == (Status ?? job.Status)
            && !(state.FailedUs > AsOfUs) && !(state.FailedUs < SinceUs)
            && (Error is null || ErrorCause.Mentions(reader.ReadError(topic, job), Error))
            && (Cause is null || ErrorCause.Of(state.Details.StoredError, FindMessage()).Id == Cause)
            && (Run is null || reader.Runs.Contains(Run, reader.Queue, job.Id) || HasPrefix(FindMessage())
                || ParentJob.NameOf(reader.Queue, FindMessage()?.Id) == Run)
            && ((Period?.SinceUs ?? Period?.UntilUs) is null || IsInPeriod(job, FindMessage()))
            && (Key is null || FindMessage()?.Key?.AsSpan().SequenceEqual(Key) == true)
            && (Id is null || FindMessage()?.Id == Encoding.UTF8.GetString(Id));
    }

    public bool IsInPeriod(FoundJob job, JobMessage? message)
    {
        // A job whose message was removed counts by its last change.
        long? publishedUs = message?.TimestampUs ?? job.State?.TimeUs;
        return (SinceUs is null || publishedUs >= SinceUs || job.State?.FailedUs >= SinceUs)
            && Period?.Contains(publishedUs, job.State?.FailedUs) != false;
    }

    /// <summary>Whether a message has the id of <see cref="Run"/>, alone or before a slash.</summary>
    public bool HasPrefix(JobMessage? message) => $"{message?.Id}/".StartsWith($"{Run}/", StringComparison.Ordinal);

    /// <summary>The time of a recent run saves the search through all earlier jobs.</summary>
    private JobQuery WithRun(string run, ScheduleTable schedules, Caller caller, RunReader reader)
    {
        string name = run.Split('@')[0];
        RecentRun[]? runs = schedules.Find(name) is { } schedule && caller.May(ClientAction.ReadTopic, schedule.Definition.Topic)
            ? schedule.RecentRuns
            : null;
        if (runs?.Where(each => run == name || each.Id == run).ToArray() is [var recent, ..])
        {
            return this with { Run = recent.Id, SinceUs = Math.Max(SinceUs ?? 0, recent.TimestampUs) };
        }

        if (run != name)
        {
            return this with { Run = run };
        }

        reader.RequireRights(name);
        throw runs is null ? ScheduleProblems.Unknown(name)
            : new ProblemException(Problem.InvalidArgument(
                $"schedule \"{name}\" has no recorded run yet; for an earlier run, specify its message id, {name}@TIME"));
    }

    /// <summary>
    /// The requested period. It is compared with the times that jobs show, also while their timestamps are ahead.
    /// </summary>
    private sealed record ShownPeriod(long? SinceUs, long? UntilUs, ClockSynchronizer Clocks)
    {
        public bool Contains(long? publishedUs, long? failedUs) =>
            (SinceUs is null || Show(publishedUs) >= SinceUs || Show(failedUs) >= SinceUs)
            && (UntilUs is null || Show(publishedUs) < UntilUs);

        private long? Show(long? timestampUs) => timestampUs is { } us ? Clocks.FindDate(new Timestamp(us)).Us : null;
    }
}
