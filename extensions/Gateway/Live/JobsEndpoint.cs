using System.Globalization;
using Microsoft.AspNetCore.Http;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Live;

/// <summary>The jobs of a queue or a run as the dashboard shows them.</summary>
internal sealed class JobsEndpoint(GatewayContext gateway)
{
    private const int PageSize = 50;
    private const int JobBytesMax = 16 * 1024;

    /// <summary><c>GET /live/groups/{group}/jobs</c>, with the filters of the node's route.</summary>
    public async Task HandleListAsync(HttpContext context)
    {
        string queue = GroupSegment.Decode((string)context.Request.RouteValues["group"]!);
        IQueryCollection query = context.Request.Query;
        var filter = new JobFilter
        {
            State = query["state"],
            Key = query["key"],
            Id = query["id"],
            Run = query["run"],
            Since = ReadTime(query, "since"),
            Until = ReadTime(query, "until"),
        };
        JobPage page = await gateway.Client.PollJobsAsync(queue, filter, query["after"], PageSize, context.RequestAborted);
        JobView[] jobs = await DescribeAsync(queue, page.Jobs, context.RequestAborted);
        await JsonAnswer.WriteAsync(context, new JobViewPage(jobs, page.Next), GatewayJsonContext.Default.JobViewPage);
    }

    /// <summary><c>GET /live/jobs</c>: the jobs of a run, with the filters of the node's route.</summary>
    public async Task HandleRunAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        string run = (string?)query["run"] is { Length: > 0 } given
            ? await RunLookup.ResolveAsync(gateway.Client, given, context.RequestAborted)
            : throw new ProblemException(GatewayProblem.Invalid("specify run"));
        JobPage page = await gateway.Client.GetRunAsync(run, query["state"], query["after"], PageSize, context.RequestAborted);
        JobView[] jobs = JobView.Of(page.Jobs, queue: null);
        await JsonAnswer.WriteAsync(context, new JobViewPage(jobs, page.Next, page.Run), GatewayJsonContext.Default.JobViewPage);
    }

    /// <summary><c>POST /live/job</c>: reads the job in the body again.</summary>
    public async Task HandleJobAsync(HttpContext context)
    {
        QueueJob known = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.QueueJob, JobBytesMax);
        QueueJob job = await gateway.Client.PollJobAsync(known.Queue, known.ToRange(), context.RequestAborted);
        JobView[] views = await DescribeAsync(known.Queue, [job], context.RequestAborted);
        await JsonAnswer.WriteAsync(context, views[0], GatewayJsonContext.Default.JobView);
    }

    private static DateTimeOffset? ReadTime(IQueryCollection query, string name) =>
        (string?)query[name] is not { } text ? null
        : Instant.TryParseTyped(text, DateTimeStyles.AssumeUniversal, out DateTimeOffset time) ? time
        : throw new ProblemException(GatewayProblem.Invalid($"{name} must be a timestamp such as 2026-01-31T12:00:00Z"));

    private async Task<JobView[]> DescribeAsync(string queue, IReadOnlyList<QueueJob> jobs, CancellationToken cancellationToken) => JobView.Of(
        jobs, jobs.Any(job => job is { Worker: not null, Client: null }) ? await gateway.Client.GetGroupAsync(queue, cancellationToken) : null);
}

/// <inheritdoc cref="JobPage"/>
internal sealed record JobViewPage(IReadOnlyList<JobView> Jobs, string? Next, RunSummary? Run = null);

/// <summary>A job with the values of its table row and its allowed actions.</summary>
internal sealed record JobView(
    QueueJob Job, string Name, string ShortName, string? WorkerName, DateTimeOffset? Time, string? ErrorSummary, bool CanRetry, bool CanCancel)
{
    private const int ShortNameCharsMax = 24;

    public static JobView[] Of(IReadOnlyList<QueueJob> jobs, GroupDescription? queue)
    {
        string[] names = [.. jobs.Select(JobNames.Of)];
        return
        [
            .. jobs.Zip(names, (job, name) => new JobView(
                job,
                name,
                JobNames.Shorten(name, ShortNameCharsMax, names),
                queue?.WorkerOf(job) ?? job.WorkerLabel,
                job.Time,
                job.LastError is { } error ? JobError.Summarize(error) : null,
                job.CanRetry,
                job.CanCancel)),
        ];
    }
}
