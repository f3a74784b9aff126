using Microsoft.AspNetCore.Http;
using Wiber.Client.Api.Groups;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>How many jobs finished per minute in the last hours, for each queue and for all together. Thread-safe.</summary>
internal sealed class JobHistory
{
    private const long IntervalMs = 15_000;
    private const long SpanMs = 6 * 60 * 60_000;

    private readonly Lock _sync = new();
    private readonly Queue<JobPoint> _total = new();
    private Dictionary<string, (QueueJobs Jobs, Queue<JobPoint> Points)> _queues = [];
    private long? _addedAt;

    /// <summary>Samples the counts if the interval has passed, and forgets the queues that are not listed.</summary>
    public void Add(IEnumerable<GroupHead> groups, DateTimeOffset now)
    {
        long at = now.ToUnixTimeMilliseconds();
        lock (_sync)
        {
            if (at - _addedAt < IntervalMs)
            {
                return;
            }

            double minutes = (at - (_addedAt ?? at)) / 60_000.0;
            var total = new JobPoint(at, 0, 0, 0);
            Dictionary<string, (QueueJobs Jobs, Queue<JobPoint> Points)> queues = [];
            foreach (GroupHead group in groups.Where(each => each.Jobs is not null))
            {
                QueueJobs jobs = group.Jobs!;
                if (!_queues.TryGetValue(group.Group, out (QueueJobs Jobs, Queue<JobPoint> Points) known))
                {
                    queues[group.Group] = (jobs, new Queue<JobPoint>());
                    continue;
                }

                var point = new JobPoint(at, Rate(jobs.Done - known.Jobs.Done, minutes), Rate(jobs.Dead - known.Jobs.Dead, minutes), jobs.Retrying);
                Append(known.Points, point);
                queues[group.Group] = (jobs, known.Points);
                total = new JobPoint(at, total.Done + point.Done, total.Dead + point.Dead, total.Retrying + point.Retrying);
            }

            if (_addedAt is not null)
            {
                Append(_total, total);
            }

            (_queues, _addedAt) = (queues, at);
        }
    }

    /// <summary>Returns the points of a queue, or of all queues for null, oldest first.</summary>
    public JobPoint[] Of(string? queue)
    {
        lock (_sync)
        {
            return (queue is null ? _total : _queues.GetValueOrDefault(queue).Points)?.ToArray() ?? [];
        }
    }

    /// <summary><c>GET /live/job-history?queue=</c>.</summary>
    public Task HandleAsync(HttpContext context) =>
        JsonAnswer.WriteAsync(context, Of(context.Request.Query["queue"]), GatewayJsonContext.Default.JobPointArray);

    /// <summary>A count falls when the queue is reset or dead jobs are retried.</summary>
    private static float Rate(long increase, double minutes) => (float)Math.Round(Math.Max(increase, 0) / minutes, 1);

    private static void Append(Queue<JobPoint> points, JobPoint point)
    {
        points.Enqueue(point);
        while (points.Peek().At < point.At - SpanMs)
        {
            points.Dequeue();
        }
    }
}

/// <summary>A sample at a time in Unix milliseconds. Done and dead jobs are per minute; retrying jobs are a count.</summary>
internal readonly record struct JobPoint(long At, float Done, float Dead, int Retrying);
