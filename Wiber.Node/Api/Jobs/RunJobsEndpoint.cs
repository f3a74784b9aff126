using System.Globalization;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// <c>GET /v1/jobs</c> lists the jobs of a run in all queues, in the order of <see cref="RunOutcome"/>. It is linearizable.
/// </summary>
internal sealed class RunJobsEndpoint(
    MessageBroker broker, NodeLimits limits, ClockSynchronizer clocks, ProgressTable progress, ReadGate gate)
{
    /// <summary>Bounds the work of a page whose filter or rights exclude most members.</summary>
    private const int CandidatesMax = 10_000;

    public async Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "run", "state", "after", "limit");
        string name = Query.Text(request, "run")
            ?? throw new ProblemException(GroupProblems.Invalid("specify \"run\", or list the jobs of one queue"));
        (JobStatus? status, Cursor first, int limit) =
            (JobQuery.ParseStatus(request), Cursor.Parse(Query.Text(request, "after")), JobQuery.ParseLimit(request));
        var caller = Caller.Of(request);
        await gate.PassAsync(context, ReadGate.Linearizable);
        limits.RequireAnswerRoom(caller);
        var runs = new RunReader(broker, clocks, caller);
        StoredRun? found = runs.Find(name);
        if (found is null && FindJob(runs, caller, name) is { Run: null } only)
        {
            await WriteAsync(
                context,
                new JobPage { Jobs = only.Status == (status ?? only.Status) ? [only] : [], Run = RunSummary.OfChildless(only) });
            return;
        }

        // The job can have started its first child between the two reads.
        if ((found ?? runs.Find(name)) is not { } run)
        {
            runs.RequireRights(name);
            string cause = caller.Grant?.Rights.AllowsEvery(AccessOperation.Read, ResourceKind.Topic) != false
                ? "does not exist, or is no longer kept"
                : "does not exist, is no longer kept, or is outside the rights of this token";
            throw RunReader.Unknown(
                $"run \"{name}\" {cause}; specify a schedule that has started a job in a queue, SCHEDULE@TIME, or QUEUE/ID of a job");
        }

        var jobs = new List<QueueJob>();
        var readers = new Dictionary<string, JobReader>();
        string? next = null;
        foreach ((int count, (Cursor at, RunMember member, JobStatus? known)) in List(runs, run, status, first).Index())
        {
            if (jobs.Count == limit || count == CandidatesMax || readers.Values.Any(reader => reader.IsSpent))
            {
                next = at.ToString();
                break;
            }

            // The job's own state is cheaper to read than its description, but can have changed by then.
            if (runs.MayRead(member.Queue, member.Job)
                && (status is null || known is null or JobStatus.Unknown || known == status)
                && Describe(member, hasQueue: known is not null) is var job && job.Status == (status ?? job.Status))
            {
                jobs.Add(job);
            }
        }

        await WriteAsync(context, new JobPage { Jobs = jobs, Next = next, Run = runs.Describe(run) });

        QueueJob Describe(RunMember member, bool hasQueue)
        {
            string? topic = broker.FindTopicName(member.Job.Partition.Topic);
            readers.TryAdd(member.Queue, new JobReader(broker, clocks, progress, caller, member.Queue));
            JobReader reader = readers[member.Queue];
            return hasQueue && topic is not null && reader.Find(topic, member.Job) is { Status: not JobStatus.Unknown } job
                ? reader.Describe(topic, job)
                : new QueueJob
                {
                    Queue = member.Queue,
                    Topic = topic ?? member.Queue,
                    TopicNumber = member.Job.Partition.Topic,
                    Partition = member.Job.Partition.Partition,
                    Offset = member.Job.Offset,
                    State = (member.Outcome == RunOutcome.Done ? JobStatus.Done : JobStatus.Cancelled).ToName(),
                };
        }
    }

    private static Task WriteAsync(HttpContext context, JobPage page) =>
        context.Response.WriteAsJsonAsync(page, WiberJsonContext.Default.JobPage, cancellationToken: context.RequestAborted);

    private QueueJob? FindJob(RunReader runs, Caller caller, string name)
    {
        if (runs.RemoveLease(name, out _).Split('/', 2) is not [var queue, var id]
            || runs.FindJob(queue, id) is not var (job, _)
            || broker.FindTopicName(job.Partition.Topic) is not { } topic)
        {
            return null;
        }

        var reader = new JobReader(broker, clocks, progress, caller, queue);
        return reader.Find(topic, job) is { Status: not JobStatus.Unknown } known ? reader.Describe(topic, known) : null;
    }

    private IEnumerable<(Cursor At, RunMember Member, JobStatus? Status)> List(
        RunReader reader, StoredRun run, JobStatus? status, Cursor first)
    {
        StoredRun[] parts = broker.Jobs.ReadRuns(runs => reader.ListParts(runs, run));
        RunOutcome? wanted = status is null ? null : RunFinder.OutcomeOf(status, RunOutcome.Cancelled);
        return
            from outcome in Enum.GetValues<RunOutcome>()
            where outcome == (wanted ?? outcome)
            from part in parts
            let order = (outcome, part.Number).CompareTo((first.Outcome, first.Run))
            where order >= 0
            from member in List(part, order == 0 ? first : new Cursor(outcome, part.Number, 0, 0))
            select member;
    }

    /// <summary>Each chunk is read under the lock of all groups.</summary>
    private IEnumerable<(Cursor At, RunMember Member, JobStatus? Status)> List(StoredRun run, Cursor next)
    {
        (RunMember Member, JobStatus? Status)[] chunk;
        do
        {
            chunk = broker.Jobs.ReadRuns(runs => runs.ListMembers(run, next.Outcome, next.Owner, next.Position)
                .Take(JobReader.ReadCount).Select(member => (member, runs.FindJob(member)?.Status)).ToArray());
            foreach ((RunMember member, JobStatus? status) in chunk)
            {
                Cursor at = next with { Owner = member.Owner, Position = RunFinder.PositionOf(member) };
                next = at with { Position = at.Position + 1 };
                yield return (at, member, status);
            }
        }
        while (chunk.Length == JobReader.ReadCount);
    }

    /// <summary>The position of the next member.</summary>
    private readonly record struct Cursor(RunOutcome Outcome, long Run, long Owner, long Position)
    {
        /// <exception cref="ProblemException">The text is not a cursor.</exception>
        public static Cursor Parse(string? text)
        {
            static long ToNumber(string part) =>
                long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out long value) ? value : -1;

            return text is null ? default
                : Array.ConvertAll(text.Split(':'), ToNumber) is [>= 0 and <= (long)RunOutcome.Done, >= 0, >= 0, >= 0] numbers
                    ? new Cursor((RunOutcome)numbers[0], numbers[1], numbers[2], numbers[3])
                : throw JobLister.NotCursor(text);
        }

        public override string ToString() =>
            string.Create(CultureInfo.InvariantCulture, $"{(int)Outcome}:{Run}:{Owner}:{Position}");
    }
}
