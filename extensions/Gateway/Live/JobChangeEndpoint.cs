using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Client.Consuming.Queues;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Live;

/// <summary>
/// <c>POST /live/jobs/{action}</c> retries or cancels the jobs in the body, or else the failed jobs that the query selects. The response
/// has a line of JSON after each page of jobs, and the last line has the result.
/// </summary>
internal sealed class JobChangeEndpoint(GatewayContext gateway)
{
    private const int BodyBytesMax = 256 * 1024;

    public async Task HandleAsync(HttpContext context)
    {
        CancellationToken token = context.RequestAborted;
        JobAction action = context.Request.RouteValues["action"] switch
        {
            "cancel" => JobAction.Cancel,
            "retry" => JobAction.Retry,
            _ => throw new ProblemException(GatewayProblem.Invalid("the action must be retry or cancel")),
        };
        ChosenJobs chosen = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.ChosenJobs, BodyBytesMax);
        IAsyncEnumerable<IReadOnlyList<QueueJob>> pages = chosen.Jobs is { } jobs
            ? (await ReadAgainAsync(jobs, token)).ToAsyncEnumerable()
            : JobsEndpoint.ReadFilter(context.Request.Query) is { AsOf: not null } filter
                ? (await FailedJobSet.CountAsync(gateway.Client, context.Request.Query["queue"], filter, token)).ListAsync(token)
                : throw new ProblemException(GatewayProblem.Invalid("specify the jobs, or asOf from their count"));
        List<string> warnings = [];
        var change = new JobChange(gateway.Client, action) { Warn = warnings.Add, FormatRetry = _ => "Retry all on the run's page" };
        string? error;
        try
        {
            await foreach (JobChangeResult[] _ in change.RunAsync(pages, token))
            {
                await WriteAsync(context, new JobChangeLine(change.Count));
            }

            error = change.FirstError;
        }
        catch (WiberApiException failure) when (context.Response.HasStarted)
        {
            error = failure.Detail;
        }

        await WriteAsync(context, new JobChangeLine(change.Count, IsLast: true, error, warnings));
    }

    private static async Task WriteAsync(HttpContext context, JobChangeLine line)
    {
        if (!context.Response.HasStarted)
        {
            context.Response.ContentType = "application/x-ndjson";
        }

        await context.Response.WriteAsync(
            $"{JsonSerializer.Serialize(line, GatewayJsonContext.Default.JobChangeLine)}\n", context.RequestAborted);
    }

    /// <summary>Jobs that wait for a run come first, because cancelling the others would start them.</summary>
    private async Task<IReadOnlyList<QueueJob>[]> ReadAgainAsync(
        IReadOnlyList<QueueJob> chosen, CancellationToken cancellationToken)
    {
        var jobs = new List<QueueJob>();
        foreach (IGrouping<string, JobRange> queue in chosen.GroupBy(job => job.Queue, job => job.ToRange()))
        {
            jobs.AddRange(await gateway.Client.SendJobsAsync(queue.Key, "status", queue, cancellationToken));
        }

        return [.. RunJobs.SplitByQueue(jobs)];
    }
}

/// <summary>The jobs are null if the query selects them.</summary>
internal sealed record ChosenJobs(IReadOnlyList<QueueJob>? Jobs);

/// <summary>The number of changed jobs so far. The last line also has the first error, if any, and the warnings.</summary>
internal sealed record JobChangeLine(
    long Changed, bool IsLast = false, string? Error = null, IReadOnlyList<string>? Warnings = null);
