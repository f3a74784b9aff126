using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Cluster;

/// <summary><c>GET /cluster/groups/{group}/oldest</c>: a group's oldest unfinished job, without its payload.</summary>
internal sealed class OldestJobEndpoint(GatewayContext gateway)
{
    public async Task HandleAsync(HttpContext context)
    {
        GroupDescription group =
            await gateway.Client.GetGroupAsync(
                GroupSegment.Decode((string)context.Request.RouteValues["group"]!), context.RequestAborted);
        OldestJob? oldest = null;
        if (await gateway.Client.FindOldestUnfinishedAsync(group, context.RequestAborted) is { } job)
        {
            FetchAnswer end = await gateway.Client.FetchAsync(
                job.Topic, FetchStart.Latest, limit: 1, consistency: ReadConsistency.Local, cancellationToken: context.RequestAborted);
            oldest = new OldestJob(job.Topic, end.GetPosition().TopicNumber, job.Partition, job.Offset, job.Timestamp, JobNames.Of(job));
        }

        await JsonAnswer.WriteAsync(context, new OldestJobResponse(oldest), GatewayJsonContext.Default.OldestJobResponse);
    }
}

/// <summary>The position, timestamp and name of a <see cref="Message"/>.</summary>
internal sealed record OldestJob(string Topic, int? TopicNumber, int Partition, long Offset, DateTimeOffset? Timestamp, string Name);

/// <summary>The job is null if the group has no lag, or if the job cannot be read.</summary>
internal sealed record OldestJobResponse(OldestJob? Oldest);
