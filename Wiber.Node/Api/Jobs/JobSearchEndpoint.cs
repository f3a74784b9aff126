using System.Globalization;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// <c>GET /v1/jobs/causes</c> counts failed jobs by cause, and <c>GET /v1/jobs/search</c> finds jobs by a text. Both are linearizable,
/// cover the queues that the caller may read, and end a page when its work is used up.
/// </summary>
internal sealed class JobSearchEndpoint(
    MessageBroker broker, ClockSynchronizer clocks, ProgressTable progress, ReadGate gate, JobScanGate scans)
{
    private const int CausesPerPage = 1_000;

    public async Task HandleCausesAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "queue", "state", "key", "id", "run", "since", "until", "error", "cause", "asOf", "after");
        JobCauseList page = await ScanAsync(context, caller => CountCauses(request, caller));
        await context.Response.WriteAsJsonAsync(
            page, WiberJsonContext.Default.JobCauseList, cancellationToken: context.RequestAborted);
    }

    public async Task HandleSearchAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "text", "after", "limit");
        string text =
            JobQuery.ParseText(request, "text") ?? throw new ProblemException(GroupProblems.Invalid("specify \"text\""));
        (QueueCursor first, int limit) = (QueueCursor.Parse(Query.Text(request, "after")), JobQuery.ParseLimit(request));
        JobPage page = await ScanAsync(context, caller =>
        {
            string? warning = CheckRights(caller);
            JobPage found =
                new JobSearch(broker, caller, text, limit).Run([.. ListQueues(caller).Select(queue => Open(caller, queue))], first);
            return new JobPage { Jobs = found.Jobs, Next = found.Next, Warning = warning };
        });
        await context.Response.WriteAsJsonAsync(
            page, WiberJsonContext.Default.JobPage, cancellationToken: context.RequestAborted);
    }

    private async Task<T> ScanAsync<T>(HttpContext context, Func<Caller, T> scan)
    {
        var caller = Caller.Of(context.Request);
        await gate.PassAsync(context, ReadGate.Linearizable);
        return await scans.RunAsync(caller, () => scan(caller), context.RequestAborted);
    }

    private JobReader Open(Caller caller, string queue) => new(broker, clocks, progress, caller, queue);

    private IEnumerable<string> ListQueues(Caller caller) =>
        broker.Jobs.ListQueues().Where(queue => caller.May(ClientAction.DescribeGroup, queue)).Order(StringComparer.Ordinal);

    /// <summary>Returns a warning if the caller sees queues whose jobs it may not read, so that the result does not look complete.</summary>
    /// <exception cref="ProblemException">The caller may read the jobs of none of them.</exception>
    private string? CheckRights(Caller caller)
    {
        (int count, string? denied, bool mayReadAny) = (0, null, false);
        foreach (string queue in caller.Grant is null ? [] : ListQueues(caller))
        {
            string[] topics = broker.Jobs.TryFindJobs(queue, jobs => jobs.ListTopics(), out var numbers)
                ? [.. numbers.Select(broker.FindTopicName).OfType<string>()] : [];
            mayReadAny |= topics.Any(each => caller.May(ClientAction.ReadTopic, each));
            if (Array.Find(topics, each => caller.May(ClientAction.DescribeTopic, each) && !caller.May(ClientAction.ReadTopic, each))
                is { } topic)
            {
                (count, denied) = (count + 1, denied ?? topic);
            }
        }

        if (denied is not null && !mayReadAny)
        {
            caller.Require(ClientAction.ReadTopic, denied);
        }

        return count == 0 ? null : $"the jobs of {(count == 1 ? "1 queue" : $"{count} queues")} are omitted, because this token may not read them";
    }

    private JobCauseList CountCauses(HttpRequest request, Caller caller)
    {
        string? only = Query.Text(request, "queue");
        string? warning = only is null ? CheckRights(caller) : null;
        if (only is not null)
        {
            caller.Require(ClientAction.DescribeGroup, only);
            Open(caller, only).RequireReadableTopic();
        }

        // Later pages skip the jobs that fail meanwhile, as the earlier pages cannot include them either.
        QueueCursor first = Query.Text(request, "after") is { } after
            ? QueueCursor.Parse(after) : new(FindLatestTimestamp(), default, "");
        var query = JobQuery.Parse(request, broker.Schedules, clocks, new RunReader(broker, clocks, caller));
        query = (query with { AsOfUs = Math.Min(query.AsOfUs ?? long.MaxValue, first.Stage) }).Validate();
        var causes = new CauseCounter();
        (int budget, long readBytes, string? next) = (FailedJobScan.JobsPerRequest, 0, null);
        foreach (string queue in (only is null ? ListQueues(caller) : [only]).Where(first.Reaches).TakeWhile(_ => next is null))
        {
            JobReader reader = Open(caller, queue);
            foreach ((string topic, FoundJob job) in new FailedJobScan(broker, caller, queue).List(
                first.StartIn(queue), query.Status))
            {
                if (budget-- == 0 || causes.CauseCount == CausesPerPage || readBytes + reader.ReadBytes >= JobReader.ReadBytesMax)
                {
                    next = new QueueCursor(first.Stage, job.Id, queue).ToString();
                    break;
                }

                if (query.MatchesFailure(reader, topic, job))
                {
                    causes.Add(reader.DescribeCause(topic, job));
                }
            }

            readBytes += reader.ReadBytes;
        }

        return new JobCauseList { Causes = causes.List(), Count = causes.JobCount, Run = query.Run, Next = next, Warning = warning };
    }

    /// <summary>The clock of a follower can be behind the leader's.</summary>
    private long FindLatestTimestamp() =>
        broker.Jobs.ListFailing().Select(queue => queue.Dead.Latest.State?.FailedUs ?? 0).Append(clocks.Timestamp.Us).Max();
}

/// <summary>The position of the next job in a scan of all queues, which is ordered by their names.</summary>
/// <param name="Stage">The pass of a search, or the timestamp at which a count began.</param>
/// <param name="Job">The position in the queue.</param>
/// <param name="Queue">The queue name.</param>
internal readonly record struct QueueCursor(long Stage, JobId Job, string Queue)
{
    /// <exception cref="ProblemException">The text is not a cursor.</exception>
    public static QueueCursor Parse(string? text) =>
        text is null ? new(0, default, "")
        : text.Split('/', 3) is [var stage, var job, var queue]
            && long.TryParse(stage, NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            ? new(number, JobLister.ParseCursor(job), queue)
        : throw JobLister.NotCursor(text);

    public bool Reaches(string queue) => string.CompareOrdinal(queue, Queue) >= 0;

    public JobId StartIn(string queue) => queue == Queue ? Job : default;

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Stage}/{JobLister.ToCursor(Job)}/{Queue}");
}
