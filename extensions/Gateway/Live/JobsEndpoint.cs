using System.Globalization;
using Microsoft.AspNetCore.Http;
using Wiber.Client.Consuming.Queues;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Protocol.Text;

namespace Wiber.Gateway.Live;

/// <summary>The jobs of a queue or a run as the dashboard shows them.</summary>
internal sealed class JobsEndpoint(GatewayContext gateway)
{
    private const int PageSize = 50;
    private const int CausesMax = 20;
    private const int SearchRequestsMax = 4;
    private const int JobBytesMax = 16 * 1024;
    private const string Unfinished = "unfinished";

    private static readonly string[] UnfinishedStates = ["cancelling", "postponed", "retrying", "running", "waiting"];

    public static JobFilter ReadFilter(IQueryCollection query) => new()
    {
        State = query["state"],
        Key = query["key"],
        Id = query["id"],
        Run = query["run"],
        Since = ReadTime(query, "since"),
        Until = ReadTime(query, "until"),
        Error = query["error"],
        Cause = query["cause"],
        AsOf = (string?)query["asOf"] is not { } text ? null
            : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long asOf) ? asOf
            : throw new ProblemException(GatewayProblem.Invalid("asOf must be a number from a count of causes")),
    };

    /// <summary><c>GET /live/causes</c>: the largest causes, with the filters of the node's route.</summary>
    public async Task HandleCausesAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        JobCauseList list = await gateway.Client.GetJobCausesAsync(query["queue"], ReadFilter(query), context.RequestAborted);
        JobCause[] shown =
            [.. list.Causes.Take(CausesMax).Select(cause => cause with { Text = JobError.Summarize(cause.Text), Error = null })];
        await JsonAnswer.WriteAsync(
            context, new CausesView(shown, list.Causes.Count, list.Count, list.Filter.AsOf, list.Filter.Run, list.Warning),
                GatewayJsonContext.Default.CausesView);
    }

    /// <summary><c>GET /live/search</c>: a page of the jobs that match a text.</summary>
    public async Task HandleSearchAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        string text = (string?)query["text"] is { Length: > 0 } given
            ? given : throw new ProblemException(GatewayProblem.Invalid("specify text"));
        JobPage page =
            await gateway.Client.SearchJobPagesAsync(text, query["after"], PageSize, SearchRequestsMax, context.RequestAborted);
        await JsonAnswer.WriteAsync(
            context, new JobViewPage(JobView.Of(page.Jobs), page.Next, Warning: page.Warning),
            GatewayJsonContext.Default.JobViewPage);
    }

    /// <summary><c>GET /live/groups/{group}/jobs</c>, with the filters of the node's route.</summary>
    public async Task HandleListAsync(HttpContext context)
    {
        string queue = GroupSegment.Decode((string)context.Request.RouteValues["group"]!);
        IQueryCollection query = context.Request.Query;
        JobPage page =
            await gateway.Client.PollJobsAsync(queue, ReadFilter(query), query["after"], PageSize, context.RequestAborted);
        JobView[] jobs = JobView.Of(page.Jobs);
        await JsonAnswer.WriteAsync(context, new JobViewPage(jobs, page.Next), GatewayJsonContext.Default.JobViewPage);
    }

    /// <summary><c>GET /live/jobs</c>: the jobs of a run, by error and state, which can be <c>unfinished</c>.</summary>
    public async Task HandleRunAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        string run = (string?)query["run"] is { Length: > 0 } given
            ? await RunLookup.ResolveAsync(gateway.Client, given, context.RequestAborted)
            : throw new ProblemException(GatewayProblem.Invalid("specify run"));
        var filter = new JobFilter { Run = run, State = query["state"], Error = query["error"] };
        JobPage page = filter is { Error: null, State: not Unfinished }
            ? await gateway.Client.GetRunAsync(run, filter.State, query["after"], PageSize, context.RequestAborted)
            : await ListInPartsAsync(filter, query["after"], context.RequestAborted);
        JobView[] jobs = JobView.Of(page.Jobs);
        await JsonAnswer.WriteAsync(context, new JobViewPage(jobs, page.Next, page.Run), GatewayJsonContext.Default.JobViewPage);
    }

    /// <summary><c>POST /live/job</c>: reads the job in the body again.</summary>
    public async Task HandleJobAsync(HttpContext context)
    {
        QueueJob known = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.QueueJob, JobBytesMax);
        QueueJob job = await gateway.Client.PollJobAsync(known.Queue, known.ToRange(), context.RequestAborted);
        await JsonAnswer.WriteAsync(context, JobView.Of([job])[0], GatewayJsonContext.Default.JobView);
    }

    /// <summary><c>POST /live/job-output</c>: reads the record of the job in the body.</summary>
    public async Task HandleOutputAsync(HttpContext context)
    {
        QueueJob job = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.QueueJob, JobBytesMax);
        JobOutput? output = await gateway.Client.GetLastOutputAsync(job, context.RequestAborted);
        var view = new OutputView(output is null ? null : string.Join('\n', output.GetLines()), output?.Truncated ?? false);
        await JsonAnswer.WriteAsync(context, view, GatewayJsonContext.Default.OutputView);
    }

    private static DateTimeOffset? ReadTime(IQueryCollection query, string name) =>
        (string?)query[name] is not { } text ? null
        : InstantText.TryParse(text, out DateTimeOffset time) ? time
        : throw new ProblemException(GatewayProblem.Invalid($"{name} must be a timestamp such as 2026-01-31T12:00:00Z"));

    /// <summary>
    /// Only the routes of the queues select by error, and a run's route takes one state. The parts of such a list are therefore
    /// queues or states, and its cursor is <c>CURSOR|PART</c>.
    /// </summary>
    private async Task<JobPage> ListInPartsAsync(JobFilter filter, string? after, CancellationToken cancellationToken)
    {
        RunSummary? run = (await gateway.Client.GetRunAsync(filter.Run!, null, null, limit: 1, cancellationToken)).Run;
        JobCauseList? counted = filter.Error is null ? null : await gateway.Client.GetJobCausesAsync(
            null, filter.State == Unfinished ? filter with { State = "retrying" } : filter, cancellationToken);
        Task<JobPage> ReadAsync(string part, string? cursor, int limit) => counted is null
            ? gateway.Client.GetRunAsync(filter.Run!, part, cursor, limit, cancellationToken)
            : gateway.Client.PollJobsAsync(part, counted.Filter, cursor, limit, cancellationToken);

        IEnumerable<string> parts = counted?.Causes.Select(cause => cause.Queue).Distinct() ?? UnfinishedStates;
        (string cursor, string first) = after?.Split('|', 2) is [var position, var name] ? (position, name) : ("", "");
        var jobs = new List<QueueJob>();
        foreach (string part in parts.Order(StringComparer.Ordinal).Where(part => string.CompareOrdinal(part, first) >= 0))
        {
            JobPage page = jobs.Count == PageSize
                ? new JobPage { Jobs = [], Next = "" }
                : await ReadAsync(part, part == first && cursor.Length > 0 ? cursor : null, PageSize - jobs.Count);
            jobs.AddRange(page.Jobs);
            if (page.Next is not null)
            {
                return new JobPage { Jobs = jobs, Next = $"{page.Next}|{part}", Run = run };
            }
        }

        return new JobPage { Jobs = jobs, Run = run };
    }
}

/// <inheritdoc cref="JobCauseList"/>
internal sealed record CausesView(IReadOnlyList<JobCause> Causes, int CauseCount, long Count, long? AsOf, string? Run, string? Warning);

/// <inheritdoc cref="JobPage"/>
internal sealed record JobViewPage(IReadOnlyList<JobView> Jobs, string? Next, RunSummary? Run = null, string? Warning = null);

/// <summary>The text is null if the job has no output.</summary>
internal sealed record OutputView(string? Text, bool Truncated);

/// <summary>A job with the values of its table row and its allowed actions.</summary>
internal sealed record JobView(
    QueueJob Job, string Name, string ShortName, string? WorkerName, DateTimeOffset? Time, string? ErrorSummary, bool CanRetry, bool CanCancel)
{
    private const int ShortNameCharsMax = 24;

    /// <summary>The topic number for a link. It is null for a delayed job, which moves to another topic when it is due.</summary>
    public int? Incarnation => Job.ToRange().TopicNumber;

    public static JobView[] Of(IReadOnlyList<QueueJob> jobs)
    {
        string[] names = [.. jobs.Select(JobNames.Of)];
        return
        [
            .. jobs.Zip(names, (job, name) => new JobView(
                job,
                name,
                JobNames.Shorten(name, ShortNameCharsMax, names),
                job.WorkerLabel,
                job.Time,
                job.LastError is { } error ? JobError.Summarize(error) : null,
                job.CanRetry,
                job.CanCancel)),
        ];
    }
}
