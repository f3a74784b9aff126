using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Schedules;

/// <summary>Serves <c>/v1/schedules</c> on the leader. Every request can be repeated safely.</summary>
internal sealed class SchedulesEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, AdmissionControl admission, DelayedDelivery delays,
    Func<Caller, ScheduleJsonWriter> createScheduleWriter, TopicResolver topics, Publisher publisher, ReadGate gate,
    Authenticator? authenticator = null)
{
    private const int RunIdCharsMax = 64;

    private CalendarTime Now => delays.IsTimeAgreed
        ? delays.Now
        : throw new ProblemException(Problem.NotReady("this node cannot plan a run until its clock is synchronized; retry shortly"));

    public async Task HandleListAsync(HttpContext context)
    {
        leadership.Require(context.Request);
        await gate.ConfirmAsync(context.RequestAborted);
        await createScheduleWriter(Caller.Of(context.Request)).WriteAllAsync(context.Response);
    }

    public async Task HandlePutAsync(HttpContext context)
    {
        var caller = Caller.Of(context.Request);
        ScheduleRequest wanted = await ScheduleRequest.ReadAsync(context.Request);
        admission.Require(new Operation(caller, ClientAction.Publish, wanted.Topic));
        (string name, StoredSchedule? old) = await FindAsync(context);
        bool isForQueue = broker.Jobs.ListDeclared().Any(queue => queue.Topic == wanted.Topic);
        ScheduleDefinition definition = AddStart(wanted.ToDefinition(ChooseOwner(caller, old), isForQueue), old);
        if (old is not null)
        {
            if (!IsVisible(caller, old))
            {
                throw ScheduleProblems.Exists(name, isVisible: false);
            }

            if (ScheduleOwner.HasLostAccess(delays, authenticator, definition))
            {
                // The previous owner may not publish to the new topic.
                definition = definition with { Owner = caller.Grant?.Name ?? "" };
            }

            // Authorized first, because the comparison reveals the message.
            admission.Require(CommandRules.OperationOn(caller, old));
            string zone = old.Definition.TimeZone;
            if (!wanted.Replace && !TimeZones.AreSame(zone, definition.TimeZone))
            {
                throw ScheduleProblems.ExistsInOtherZone(name, zone, definition.TimeZone);
            }

            if (!wanted.Replace && (!old.Definition.HasEffectOf(definition with { TimeZone = zone }) || (wanted.Paused && old.IsActive)))
            {
                throw ScheduleProblems.Exists(name, isVisible: true);
            }
        }

        RequireOneMeaning(definition, old?.Definition);

        // A deployment that declares its schedules again must not undo an operator's pause.
        ScheduleState state = wanted.Paused || old?.State == ScheduleState.Paused ? ScheduleState.Paused : ScheduleState.Active;
        await PutAsync(context, new PutSchedule(name, old?.Version ?? LogIndex.Zero, state, FindNext(definition, old), definition));
        context.Response.StatusCode = old is null ? StatusCodes.Status201Created : StatusCodes.Status200OK;
        await RespondAsync(context, name);
    }

    public async Task HandlePauseAsync(HttpContext context)
    {
        StoredSchedule schedule = await RequireAsync(context);
        await ProposeAsync(context, new PlanSchedule(schedule.Name, schedule.Version, ScheduleState.Paused, schedule.NextUs));
        await RespondAsync(context, schedule.Name);
    }

    public async Task HandleResumeAsync(HttpContext context)
    {
        StoredSchedule old = await RequireAsync(context);
        var caller = Caller.Of(context.Request);

        // A team cannot change a schedule that an admin of the cluster owns.
        bool isAdmin = caller.Grant is { } grant && Authorization.IsAdmin(grant);
        ScheduleDefinition definition = isAdmin ? old.Definition : old.Definition with { Owner = ChooseOwner(caller, old) };
        if (isAdmin && ScheduleOwner.HasLostAccess(delays, authenticator, definition))
        {
            throw ScheduleProblems.OwnerHasNoAccess(old.Name, definition.Owner);
        }

        await PutAsync(context, new PutSchedule(old.Name, old.Version, ScheduleState.Active, FindNext(definition, old), definition));
        await RespondAsync(context, old.Name);
    }

    public async Task HandleRemoveAsync(HttpContext context)
    {
        StoredSchedule schedule = await RequireAsync(context);
        await ProposeAsync(context, new RemoveSchedule(schedule.Name, schedule.Version));
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    public async Task HandleRunAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "id");
        string runId = Query.Text(context.Request, "id") ?? Guid.NewGuid().ToString("N");
        if (runId.Length > RunIdCharsMax || !ScheduleCommand.IsName(runId))
        {
            throw new ProblemException(Problem.InvalidArgument($"id must have 1 to {RunIdCharsMax} ASCII letters, digits, '.', '_', ':' or '-'"));
        }

        var caller = Caller.Of(context.Request);
        StoredSchedule schedule = await RequireAsync(context);
        TopicMetadata topic = await topics.FindAsync(schedule.Definition.Topic, caller);
        var run = new EncodedBatch(
            ScheduledRun.Encode(schedule, topic.Config, Now.Us, ScheduledRun.OnRequest, runId, new KeyRouter(broker).Choose),
            schedule.Definition.OpenMessage().Payload.Length);
        WriteResult result = await publisher.WriteAsync(caller, new WriteOperation(publisher.Context, WritePolicy.Generated, new WritePart(topic, run)));
        ScheduleProblems.RequireDone(schedule.Name, PublishProblems.RequireApplied(leadership, result.Append, context.Request)[0]);
        string? overlaps = broker.Schedules.Find(schedule.Name) is { Definition.SkipsIfUnfinished: true } current
            ? Array.Find(broker.Jobs.ListUnfinishedRuns(current), id => id.Length > 0 && id != $"{schedule.Name}@{runId}")
            : null;
        await PublishResponse.WriteAsync(context.Response, result, [new MessagePart(0, 0)], ResponseShape.Single, keepsFirst: true, overlaps);
    }

    /// <summary>A stored schedule keeps its meaning, so it can be declared again.</summary>
    private static void RequireOneMeaning(ScheduleDefinition definition, ScheduleDefinition? old)
    {
        if (definition.Cron != old?.Cron && CronDialects.FindAmbiguity(definition.Cron) is { } ambiguity)
        {
            throw new ProblemException(Problem.InvalidArgument(ambiguity));
        }

        if (SkipsMissedRuns(definition) && !SkipsMissedRuns(old))
        {
            throw new ProblemException(Problem.InvalidArgument(
                "a schedule cannot both publish all missed runs and skip runs while one is unfinished; omit one of the two settings"));
        }

        static bool SkipsMissedRuns(ScheduleDefinition? each) => each is { Missed: MissedRuns.All, SkipsIfUnfinished: true };
    }

    private string ChooseOwner(Caller caller, StoredSchedule? old) =>
        old is null || ScheduleOwner.IsRevoked(
            authenticator, old) || ScheduleOwner.HasLostAccess(delays, authenticator, old.Definition)
            ? caller.Grant?.Name ?? ""
            : old.Definition.Owner;

    private static bool IsVisible(Caller caller, StoredSchedule schedule) => caller.May(ClientAction.DescribeTopic, schedule.Definition.Topic);

    private async Task<(string Name, StoredSchedule? Schedule)> FindAsync(HttpContext context)
    {
        string name = (string)context.Request.RouteValues["schedule"]!;
        leadership.Require(context.Request);
        await gate.ConfirmAsync(context.RequestAborted);
        return ScheduleCommand.IsName(name) ? (name, broker.Schedules.Find(name)) : throw ScheduleProblems.InvalidName(name);
    }

    /// <summary>Finds a schedule that the caller may change. A denial would name the topic, so a hidden schedule counts as unknown.</summary>
    private async Task<StoredSchedule> RequireAsync(HttpContext context)
    {
        var caller = Caller.Of(context.Request);
        (string name, StoredSchedule? schedule) = await FindAsync(context);
        if (schedule is null || !IsVisible(caller, schedule))
        {
            throw ScheduleProblems.Unknown(name);
        }

        admission.Require(CommandRules.OperationOn(caller, schedule));
        return schedule;
    }

    private ScheduleDefinition AddStart(ScheduleDefinition definition, StoredSchedule? old)
    {
        try
        {
            return ScheduleDefinition.IsInterval(definition.Cron)
                ? definition with { Cron = CronCalendar.AddStart(definition, old?.Definition, Now.Us) }
                : definition;
        }
        catch (FormatException error)
        {
            throw new ProblemException(Problem.InvalidArgument(error.Message));
        }
    }

    private long FindNext(ScheduleDefinition definition, StoredSchedule? old)
    {
        CalendarTime now = Now;
        try
        {
            // The last leader's clock may have been slightly ahead. One that was far ahead was wrong, and must not postpone the plan.
            var calendar = new CronCalendar(definition.Cron, definition.TimeZone);
            long unpublishedUs = old?.Definition.HasTimesOf(definition) == true ? calendar.FindUnpublished(old, now.Us) : long.MaxValue;
            long nextUs = unpublishedUs <= calendar.FindNext(now.Us + StoredSchedule.MissedAfterUs)
                ? unpublishedUs
                : calendar.FindNext(now.Us);
            return nextUs < StoredSchedule.NeverUs
                ? nextUs
                : throw new ProblemException(Problem.InvalidArgument($"invalid cron expression \"{definition.Cron}\": no date matches it"));
        }
        catch (FormatException error)
        {
            throw new ProblemException(Problem.InvalidArgument(error.Message));
        }
    }

    /// <summary>Creates a missing topic, but not for a command that admission would reject.</summary>
    private async Task PutAsync(HttpContext context, PutSchedule command)
    {
        var caller = Caller.Of(context.Request);
        proposer.Validate(command, caller);
        TopicMetadata topic = await topics.FindAsync(command.Definition.Topic, caller);
        if (ScheduledRun.FindProblem(command.Definition, topic.Config) is { } problem)
        {
            throw new ProblemException(Problem.InvalidMessage(problem));
        }

        await ProposeAsync(context, command);
        delays.Wake();
    }

    private async Task ProposeAsync(HttpContext context, ScheduleCommand command) =>
        ScheduleProblems.RequireDone(command.Name, await proposer.ProposeAsync(command, context.Request));

    private Task RespondAsync(HttpContext context, string name)
    {
        var caller = Caller.Of(context.Request);
        return broker.Schedules.Find(name) is { } schedule && IsVisible(caller, schedule)
            ? JsonAnswer.WriteAsync(context.Response, json => createScheduleWriter(caller).Write(json, schedule, hasPreview: true))
            : throw ScheduleProblems.Unknown(name);
    }
}
