using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>What keys do, and commands that are chosen by name.</summary>
internal static class KeyReducer
{
    public static Step Press(MonitorState state, KeyStroke key) =>
        KeyTable.Find(state.Scope, key) is { } binding ? Do(state, binding.Command, key) : state;

    /// <summary>Does what was chosen by name. What is meant for the logs leaves what is in their place.</summary>
    public static Step Run(MonitorState state, MonitorCommand command) =>
        KeyTable.IsBound(state.Scope, command) || state.FindRejection(command) is not null
            ? Do(state, command, default)
            : InLogView(state, logs => Do(logs, command, default));

    /// <summary>A click on a node selects it and shows the logs. While a prompt is open, the selection stays on its node.</summary>
    public static Step Click(MonitorState state, int node) => state switch
    {
        { Top: QuestionPage } => state,
        { ShowsSelectedNode: true } => Focus(state, node),
        _ => (state.Scope & KeyScope.Input) != 0 ? state : InLogView(state, logs => Focus(logs, node)),
    };

    private static Step InLogView(MonitorState state, Func<MonitorState, Step> reduce)
    {
        Step step = reduce(state with { Pages = [] });
        return step with { Effects = step.Effects.Insert(0, new Effect.StopFollowing()) };
    }

    private static Step Do(MonitorState state, MonitorCommand command, KeyStroke key) => command switch
    {
        _ when state.FindRejection(command) is { } rejection => state.Tell(Tone.Warning, rejection),
        MonitorCommand.FocusNode => Focus(state, key.Character.Value - '1'),
        MonitorCommand.FocusNext => Focus(state, (state.Focus + 1) % state.Nodes.Length),
        MonitorCommand.FocusPrevious => Focus(state, (state.Focus + state.Nodes.Length - 1) % state.Nodes.Length),
        >= MonitorCommand.KillNode and <= MonitorCommand.StopAll => SteerReducer.Ask(state, command),
        >= MonitorCommand.CancelJob and <= MonitorCommand.FirstJobs => JobReducer.Do(state, command),
        MonitorCommand.BrowseCauses => CauseReducer.Open(state),
        MonitorCommand.FindJob => state.Open(new LinePage(LinePurpose.FindJob, "")),
        MonitorCommand.Publish => state.Open(new PublishPage(BrowseReducer.FindSelectedTopic(state) ?? state.LastTopic)),
        >= MonitorCommand.PauseOrResume and <= MonitorCommand.SendBack => RowReducer.Do(state, command),
        >= MonitorCommand.BrowseTopics and <= MonitorCommand.ShowEvents => BrowseReducer.Open(state, command),
        MonitorCommand.Commands => state.Open(CommandsPage.Of("", state)),
        MonitorCommand.Help => state.Top is HelpPage ? state.Close() : state.Open(new HelpPage(state.Cluster.IsReadOnly)),
        MonitorCommand.NextTheme => Step.Of(state, new Effect.ChangeTheme()),
        MonitorCommand.ToggleMouse => Step.Of(ToggleMouse(state), new Effect.UseMouse(!state.UsesMouse)),
        MonitorCommand.Redraw => Step.Of(state, new Effect.Redraw()),
        MonitorCommand.CopyShellLine => Copy(state, text => text.Shell),
        MonitorCommand.CopyCmdlet => Copy(state, text => text.Cmdlet),
        MonitorCommand.SuspendMonitor => Step.Of(state, new Effect.SuspendMonitor()),
        MonitorCommand.Quit => state with { IsOver = true },
        MonitorCommand.Leave => state is { Pages.IsEmpty: true, ShowsRaft: false } ? state with { IsOver = true } : Back(state),
        MonitorCommand.Back when state.Top is FilterablePage { Filter.Length: > 0 } list => BrowseReducer.Filter(state, list, ""),
        MonitorCommand.Back when state.Top is TopicPage { FilterText.Length: > 0 } topic => BrowseReducer.Filter(state, topic, ""),
        MonitorCommand.Back => Back(state),
        MonitorCommand.Accept => SteerReducer.Accept(state),
        MonitorCommand.Decline or MonitorCommand.Cancel => EntryReducer.Cancel(state),
        MonitorCommand.Confirm when state.Top is CommandsPage { Count: > 0 } commands =>
            Run(state.Close(), commands.Commands[commands.Place].Command),
        MonitorCommand.ToggleRaft => Step.Of(state with { ShowsRaft = !state.ShowsRaft, RaftBottom = null }, new Effect.PollNow()),
        _ when state is { Top: null, ShowsRaft: true } => RaftReducer.Do(state, command),
        _ when state.Top is null => LogKeys.Do(state, command),
        _ => PageKeys.Do(state, command),
    };

    private static MonitorState Focus(MonitorState state, int node) => node < 0 || node >= state.Nodes.Length
        ? state
        : state with { Focus = node, LastCommand = CommandTexts.Logs(state.Cluster, state.Nodes[node].Id) };

    private static Step Back(MonitorState state)
    {
        if (state.Top is { } top)
        {
            return top is TopicPage ? Step.Of(state.Close(), new Effect.StopFollowing()) : state.Close();
        }

        return state switch
        {
            { ShowsRaft: true } => state with { ShowsRaft = false },
            { LogSearch: not null } => state with { LogSearch = null },
            { LogFilter: not null } => state with { LogFilter = null },
            _ => state with { IsZoomed = false },
        };
    }

    private static MonitorState ToggleMouse(MonitorState state) =>
        (state with { UsesMouse = !state.UsesMouse }).Tell(
            Tone.Plain,
            state.UsesMouse ? "mouse released: you can select text; m captures it again" : "mouse captured");

    private static Step Copy(MonitorState state, Func<CommandText, string> choose)
    {
        CommandText text = state.Top is QuestionPage question
            ? question.Text
            : state.LastCommand ?? CommandTexts.Logs(state.Cluster, state.Focused.Id);
        string line = choose(text);
        return Step.Of(state.Tell(Tone.Accent, $"copied: {line}"), new Effect.Copy(line));
    }
}
