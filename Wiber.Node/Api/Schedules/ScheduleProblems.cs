using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Schedules;

/// <summary>The errors of requests about schedules.</summary>
internal static class ScheduleProblems
{
    public static ProblemException InvalidName(string name) => new(Problem.InvalidArgument(
        $"\"{name}\" is not a valid schedule name; use 1 to {ScheduleCommand.NameCharsMax} ASCII letters, digits, '.', '_', ':' or '-'"));

    public static ProblemException Unknown(string name) =>
        new(new Problem(StatusCodes.Status404NotFound, WiberErrorCodes.UnknownSchedule, $"schedule \"{name}\" does not exist"));

    public static ProblemException Exists(string name, bool isVisible) => new(new Problem(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.ScheduleExists,
        isVisible
            ? $"schedule \"{name}\" exists with other settings; {Remedies.ReplaceSchedule}, or choose another name"
            : $"the schedule name \"{name}\" is taken; choose another name"));

    public static ProblemException ExistsInOtherZone(string name, string stored, string requested) => new(new Problem(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.ScheduleExists,
        $"schedule \"{name}\" exists with the time zone {stored}, not {requested}; specify that time zone, or {Remedies.ReplaceSchedule}"));

    public static ProblemException OwnerHasNoAccess(string name, string owner) => new(Problem.InvalidArgument(
        $"schedule \"{name}\" cannot run, because token \"{owner}\" has expired or may not publish to its topic; "
        + "create the schedule again to become its owner. To keep the owner, restore its right to publish or, if it has expired, "
        + $"run `wiber token rotate {owner} --expires-in TIME`"));

    /// <exception cref="ProblemException">The command or the run was rejected.</exception>
    public static void RequireDone(string name, ApplyOutcome outcome)
    {
        Problem? problem = outcome.Status switch
        {
            ApplyStatus.ScheduleChanged => null,
            ApplyStatus.ScheduleConflict => Problem.NotReady($"schedule \"{name}\" was changed by another request; retry this one"),
            ApplyStatus.TooManySchedules => new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.TooManySchedules,
                $"the cluster has reached its limit of {ScheduleTable.SchedulesMax} schedules; remove unused ones"),
            _ => PublishProblems.Of(outcome),
        };
        if (problem is not null)
        {
            throw new ProblemException(problem);
        }
    }
}
