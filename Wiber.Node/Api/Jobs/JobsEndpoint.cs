using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Jobs.Delayed;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// <c>GET /v1/groups/{group}/jobs</c> lists the jobs of a queue. <c>POST .../jobs/status</c>, <c>.../cancel</c> and
/// <c>.../retry</c> return the state of given jobs, the last two after changing it on the leader. Reads are linearizable.
/// </summary>
internal sealed class JobsEndpoint(
    MessageBroker broker, Leadership leadership, NodeLimits limits, ClockSynchronizer clocks,
    ProgressTable progressTable, ReadGate gate, JobScanGate scans, JobSteering steering, DelayedMessages delayedMessages,
    CancellationToken stopping)
{
    private readonly ReplaceablePolls _watches = new();

    public async Task HandleListAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "state", "key", "id", "run", "since", "until", "error", "cause", "asOf", "after", "limit");
        JobId from = JobLister.ParseCursor(Query.Text(request, "after"));
        int limit = JobQuery.ParseLimit(request);
        JobReader reader = await OpenAsync(context);
        var query = JobQuery.Parse(request, broker.Schedules, clocks, reader.Runs);
        JobPage List() => new JobLister(broker, reader, Caller.Of(request), query).List(from, limit);

        JobPage page = query.SelectsFailures ? await scans.RunAsync(Caller.Of(request), List, context.RequestAborted) : List();
        await WriteAsync(context, new DelayedJobs(broker, delayedMessages, reader, Caller.Of(request)).Append(page, query, from, limit));
    }

    public async Task HandleStatusAsync(HttpContext context)
    {
        using var query = JobStatusQuery.Parse(context.Request, broker, _watches, stopping);
        await HandleAsync(context, cancels: false, change: null, query);
    }

    public Task HandleCancelAsync(HttpContext context) =>
        HandleAsync(context, cancels: true, (queue, jobs) => steering.CancelAsync(context.Request, queue, jobs));

    public Task HandleRetryAsync(HttpContext context) =>
        HandleAsync(context, cancels: false, (queue, jobs) => steering.RetryAsync(context.Request, queue, jobs));

    private static Task WriteAsync(HttpContext context, JobPage page) =>
        context.Response.WriteAsJsonAsync(page, WiberJsonContext.Default.JobPage, cancellationToken: context.RequestAborted);

    private async Task HandleAsync(
        HttpContext context, bool cancels, Func<string, FoundJob[], Task<JobSpan[]>>? change, JobStatusQuery? query = null)
    {
        JobSelectionRequest wanted = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.JobSelectionRequest, GroupProblems.Invalid, SmallBody.LargeBytesMax);
        GroupProblems.RequireRange(JobRequest.Count(wanted.Jobs, "jobs"), "the number of jobs", 0, JobPage.JobsMax);
        if (change is not null)
        {
            leadership.Require(context.Request);
        }

        JobReader reader = await OpenAsync(context);
        var delayed = new DelayedJobs(broker, delayedMessages, reader, Caller.Of(context.Request));
        JobRange[] ranges = [.. wanted.Jobs.Select(delayed.Complete)];
        if (query?.Indexes is not null && ranges.Any(delayed.IsDelayed))
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"a watch cannot have a position in {PlannedDelivery.WaitingTopic}; read its state without \"watch\""));
        }

        if (change is not null)
        {
            steering.Log(context.Request, "cancelled", reader.Queue, await delayed.AdoptAsync(context, ranges, cancels));
        }

        (JobRange? Delivered, QueueJob? Undelivered)[] found =
            [.. ranges.Select(range => delayed.IsDelayed(range) ? delayed.Find(range) : (range, null))];
        var states = new Queue<QueueJob>(
            await ApplyAsync(context, reader, found.Select(each => each.Delivered).OfType<JobRange>(), change, query));
        IEnumerable<QueueJob?> jobs =
            from each in found
            from _ in Enumerable.Range(0, each.Delivered?.Count ?? 1)
            select each.Undelivered ?? (states.Count > 0 ? states.Dequeue() : null);
        using MemoryUse held = limits.AnswerBytes.Hold(Caller.Of(context.Request).Grant?.Name, query?.OutputBytes ?? 0);
        await WriteAsync(
            context, new JobPage { Jobs = [.. jobs.TakeWhile(job => job is not null)!], Outputs = query?.Outputs, Indexes = query?.Indexes });
    }

    /// <summary>Returns the state of each job after the change.</summary>
    private async Task<IEnumerable<QueueJob>> ApplyAsync(
        HttpContext context, JobReader reader, IEnumerable<JobRange> ranges, Func<string, FoundJob[], Task<JobSpan[]>>? change,
        JobStatusQuery? query)
    {
        var partitions = new GroupPartitions(broker, Caller.Of(context.Request));
        int[] topics = reader.Read(queue => queue.ListTopics());

        // A caller can wait for the jobs of a queue that no worker has joined yet.
        bool IsRead(int topic) => topics.Contains(topic) || (topics.Length == 0 && change is null);

        (string Topic, JobId Id)[] jobs =
        [
            .. from range in ranges
               let partition = Resolve(broker, reader.Queue, partitions, range, IsRead)
               from i in Enumerable.Range(0, range.Count ?? 1)
               select (range.Topic, new JobId(partition, range.Offset + i)),
        ];
        if (query is not null)
        {
            return await query.ReadAsync(reader, jobs, context.RequestAborted);
        }

        JobSpan[] changed = change is null
            ? []
            : await change(reader.Queue, [.. jobs.Select(job => reader.Find(job.Topic, job.Id)).DistinctBy(job => job.Id)]);

        // A retried job can be dead again by now, which a client could not tell from a retry without effect.
        var states = changed.ToDictionary(job => job.Id, job => new FoundJob(job.Id, JobFinder.StatusOf(job.State.Phase), job.State));
        FoundJob Find(string topic, JobId id) =>
            reader.Find(topic, id) is var now && states.TryGetValue(now.Id, out FoundJob then) ? then : now;

        QueueJob Describe(string topic, FoundJob job) => reader.Describe(topic, job, isChanged: states.ContainsKey(job.Id));

        // Reading in offset order takes the fewest reads.
        var described = jobs.Distinct().OrderBy(job => job.Id, JobId.Order)
            .ToDictionary(job => job, job => Describe(job.Topic, Find(job.Topic, job.Id)));
        return jobs.Select(job => described[job]);
    }

    private async Task<JobReader> OpenAsync(HttpContext context)
    {
        await gate.PassAsync(context, ReadGate.Linearizable);
        limits.RequireAnswerRoom(Caller.Of(context.Request));
        return new JobReader(broker, clocks, progressTable, Caller.Of(context.Request), GroupPath.Group(context));
    }

    /// <exception cref="ProblemException">The queue cannot have these jobs, or the caller may not read them.</exception>
    public static TopicPartition Resolve(MessageBroker broker, string queue, GroupPartitions partitions, JobRange range, Func<int, bool> isRead)
    {
        if (partitions.Find(range.Topic, range.TopicNumber, range.Partition) is not { } partition)
        {
            // The state of a job in a deleted topic is unknown.
            return new TopicPartition(range.TopicNumber ?? throw new ProblemException(Problem.UnknownTopic(range.Topic)), range.Partition);
        }

        long last = range.Offset + (range.Count ?? 1) - 1;
        Problem? problem = range.Partition < 0 || broker.FindBounds(range.Topic, range.Partition) is not { } bounds
                ? Problem.UnknownPartition(range.Topic, range.Partition)
            : last >= bounds.HighWatermark ? new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.OffsetOutOfRange,
                $"offset {last} is past the end of {range.Topic}/{range.Partition} (end offset {bounds.HighWatermark})")
            : !isRead(partition.Topic) ? GroupProblems.Invalid(
                $"queue \"{queue}\" does not read topic \"{range.Topic}\"; check the names, or start a worker for that topic")
            : null;
        return problem is null ? partition : throw new ProblemException(problem);
    }
}
