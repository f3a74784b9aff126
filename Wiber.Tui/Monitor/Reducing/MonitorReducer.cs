using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>What every event does to the state. Nothing else changes it, and nothing here touches the world outside.</summary>
internal static class MonitorReducer
{
    /// <param name="state">The state, with the time of the event as its <see cref="MonitorState.Now"/>.</param>
    /// <param name="happened">The event.</param>
    public static Step Reduce(MonitorState state, MonitorEvent happened) => happened switch
    {
        MonitorEvent.KeyPressed pressed => KeyReducer.Press(state, pressed.Key),
        MonitorEvent.Commanded commanded => KeyReducer.Run(state, commanded.Command),
        MonitorEvent.NodeChosen chosen => KeyReducer.Click(state, chosen.Node),
        MonitorEvent.LogScrolled scrolled => LogKeys.Scroll(state, scrolled.Node, scrolled.Lines),
        MonitorEvent.PageScrolled scrolled => PageKeys.Move(state, scrolled.Rows),
        MonitorEvent.RowChosen chosen => PageKeys.Choose(state, chosen),
        MonitorEvent.QuestionShown => state.Update<QuestionPage>(question => question with { ShownAt = state.Now }),
        MonitorEvent.TextTyped typed => EntryReducer.Type(state, typed.Text),
        MonitorEvent.LineWritten written => EntryReducer.Use(state, written.Text),
        MonitorEvent.MessageWritten written => EntryReducer.Publish(state, written),
        MonitorEvent.Ticked => StatusReducer.Tick(state),
        MonitorEvent.NodePolled polled => StatusReducer.Poll(state, polled),
        MonitorEvent.RaftEventsRead read => read.Events.Aggregate(state, RaftReducer.Take),
        MonitorEvent.RaftScrolled scrolled => RaftReducer.Scroll(state, scrolled.Events),
        MonitorEvent.NodesKnown known => RosterReducer.Know(state, known.Nodes),
        MonitorEvent.ProblemsFound found when state.Problems?.SequenceEqual(found.Problems) != true =>
            (state with { Problems = found.Problems })
                .Update<ProblemsPage>(page => (ProblemsPage)(page with { Problems = found.Problems }).Move(0, state.Room)),
        MonitorEvent.MessagesCounted counted => state with { Rate = state.Rate.Count(counted.Total, state.Now) },
        MonitorEvent.LogRead read => LogReducer.Read(state, read),
        MonitorEvent.ActionEnded ended => End(state, ended),
        MonitorEvent.Response response =>
            BrowseReducer.Take(state with { FinishedRequest = Math.Max(state.FinishedRequest, response.Request) }, happened),
        MonitorEvent.MessageArrived => BrowseReducer.Take(state, happened),
        MonitorEvent.LinesArrived arrived => JobReducer.Take(state, arrived),
        MonitorEvent.Told told => state.Tell(told.Tone, told.Text),
        _ => state,
    };

    private static Step End(MonitorState state, MonitorEvent.ActionEnded ended)
    {
        MonitorState idle = ended.Node is { } id
            ? state.With(id, node => node with { Activity = NodeActivity.None, SteeredAt = state.Now })
            : state;
        idle = ended.IsFailure ? idle with { LeaderLoss = null } : idle;
        MonitorState told = idle.Tell(ended.IsFailure ? Tone.Bad : Tone.Plain, ended.Text);
        return told.Top switch
        {
            DeadLettersPage => BrowseReducer.LoadDeadLetters(told),
            CausesPage => CauseReducer.Load(told),
            _ => Step.Of(told, new Effect.PollNow()),
        };
    }
}
