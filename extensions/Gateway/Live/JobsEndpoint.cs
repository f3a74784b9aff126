using Microsoft.AspNetCore.Http;
using Wiber.Client.Api.Groups;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live;

/// <summary>A queue's jobs as the dashboard shows them.</summary>
internal sealed class JobsEndpoint(GatewayContext gateway)
{
    private const int PageSize = 50;
    private const int JobBytesMax = 16 * 1024;

    /// <summary><c>GET /live/groups/{group}/jobs</c>, with the filters of the node's route.</summary>
    public async Task HandleListAsync(HttpContext context)
    {
        string queue = GroupSegment.Decode((string)context.Request.RouteValues["group"]!);
        IQueryCollection query = context.Request.Query;
        JobPage page = await gateway.Client.GetJobsAsync(
            queue, query["state"], query["key"], query["id"], query["after"], PageSize, context.RequestAborted);
        GroupDescription? group = page.Jobs.Any(job => job.Worker is not null)
            ? await gateway.Client.GetGroupAsync(queue, context.RequestAborted)
            : null;
        JobView[] jobs = [.. page.Jobs.Select(job => JobView.Of(job, group))];
        await JsonAnswer.WriteAsync(context, new JobViewPage(jobs, page.Next), GatewayJsonContext.Default.JobViewPage);
    }

    /// <summary><c>POST /live/job-output</c>: reads the output of the job in the body.</summary>
    public async Task HandleOutputAsync(HttpContext context)
    {
        QueueJob job = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.QueueJob, JobBytesMax);
        JobOutput? output = await gateway.Client.GetJobOutputAsync(job, context.RequestAborted);
        await JsonAnswer.WriteAsync(
            context, new OutputView(output?.GetText(), output?.Truncated ?? false), GatewayJsonContext.Default.OutputView);
    }
}

/// <summary>The text is null if the job has no output.</summary>
internal sealed record OutputView(string? Text, bool Truncated);

/// <inheritdoc cref="JobPage"/>
internal sealed record JobViewPage(IReadOnlyList<JobView> Jobs, string? Next);

/// <summary>A job with its worker's display name and its allowed actions.</summary>
internal sealed record JobView(QueueJob Job, string? WorkerName, bool CanRetry, bool CanCancel)
{
    public static JobView Of(QueueJob job, GroupDescription? queue) =>
        new(job, job.Worker is null ? null : queue?.NameOf(job.Worker), job.CanRetry, job.CanCancel);
}
