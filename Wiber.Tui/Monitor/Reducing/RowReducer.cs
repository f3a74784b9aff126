using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Acts on the selected queue, group, schedule or dead letter.</summary>
internal static class RowReducer
{
    public static Step Do(MonitorState state, MonitorCommand command) => (command, state.Top) switch
    {
        (MonitorCommand.PauseOrResume, GroupsPage { Count: > 0 } groups) => Pause(state, groups.Rows[groups.Place]),
        (MonitorCommand.PauseOrResume, QueuesPage { Chosen: { } queue }) => Pause(state, queue.Group),
        (MonitorCommand.PauseOrResume, GroupPage group) => Pause(state, group.Group),
        (MonitorCommand.PauseOrResume, SchedulesPage { Chosen: { } schedule } list) => Ask(
            state,
            $"{(schedule.Paused ? "Resume" : "Pause")} {schedule.Name}?",
            Describe(schedule, list),
            schedule.Paused
                ? CommandTexts.Named(state.Cluster, "schedule resume", "Resume-WiberSchedule", schedule.Name)
                : CommandTexts.Named(state.Cluster, "schedule pause", "Suspend-WiberSchedule", schedule.Name),
            new Effect.PauseSchedule(schedule.Name, schedule.Paused)),
        (MonitorCommand.RunSchedule, SchedulesPage { Chosen: { } schedule } list) => Ask(
            state,
            $"Run {schedule.Name} now?",
            Describe(schedule, list),
            CommandTexts.Named(state.Cluster, "schedule run", "Start-WiberSchedule", schedule.Name),
            new Effect.RunSchedule(schedule.Name)),
        (MonitorCommand.SendBack, DeadLettersPage { Chosen: { } letter }) => Ask(
            state,
            $"Send {letter.Topic}[{letter.Partition}]@{letter.Offset} back to {letter.Group}?",
            letter.Reason,
            CommandTexts.SendBack(state.Cluster, letter.Message),
            new Effect.SendBack(letter)),
        _ => state,
    };

    /// <summary>Every action is confirmed, because a refresh can move the selection just before the key arrives.</summary>
    public static Step Ask(MonitorState state, string question, string detail, CommandText text, Effect effect) => state.Cluster.AsksFirst
        ? state.Open(new QuestionPage(ActionText.Line(question), new Outlook(ActionText.Line(detail)), default, "", text) { RowEffect = effect })
        : Step.Of(state.Tell(text), effect);

    private static Step Pause(MonitorState state, GroupDescription group)
    {
        (string command, string noun, string backlog) =
            group.Jobs is null ? ("groups", "ConsumerGroup", $"lag {group.Lag}") : ("queue", "Queue", $"{group.Jobs.Ready} waiting");
        return Ask(
            state,
            $"{(group.Paused ? "Resume" : "Pause")} {group.Group}?",
            $"{group.DisplayState}, {backlog}",
            group.Paused
                ? CommandTexts.Named(state.Cluster, $"{command} resume", $"Resume-Wiber{noun}", group.Group)
                : CommandTexts.Named(state.Cluster, $"{command} pause", $"Suspend-Wiber{noun}", group.Group),
            new Effect.PauseGroup(group.Group, group.Paused));
    }

    private static string Describe(Schedule schedule, SchedulesPage list) => $"{schedule.Cron} ({schedule.TimeZone}) to {list.TargetOf(schedule)}";
}
