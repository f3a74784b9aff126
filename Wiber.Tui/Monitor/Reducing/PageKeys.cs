using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Keys of the pages that are in the place of the logs.</summary>
internal static class PageKeys
{
    public static Step Do(MonitorState state, MonitorCommand command) => command switch
    {
        MonitorCommand.ScrollUp => Move(state, -1),
        MonitorCommand.ScrollDown => Move(state, 1),
        MonitorCommand.PageUp => Move(state, -state.Room.PageRows),
        MonitorCommand.PageDown => Move(state, state.Room.PageRows),
        MonitorCommand.ScrollToStart => Move(state, int.MinValue),
        MonitorCommand.ScrollToEnd => Move(state, int.MaxValue),
        MonitorCommand.OpenSelected => BrowseReducer.OpenSelected(state),
        MonitorCommand.Filter when state.Top is TopicPage topic =>
            state.Open(new LinePage(LinePurpose.FilterMessages, topic.FilterText)),
        MonitorCommand.Filter when state.Top is FilterablePage list => state.Open(new LinePage(LinePurpose.FilterList, list.Filter)),
        MonitorCommand.Sort when state.Top is FilterablePage list => state.ReplaceTop(list.WithNextOrder()),
        MonitorCommand.ShowInternals => BrowseReducer.ShowInternals(state),
        MonitorCommand.ToggleFollow when state.Top is TopicPage topic => BrowseReducer.ToggleFollow(state, topic),
        _ => state,
    };

    public static Step Move(MonitorState state, int rowCount) => state.Top switch
    {
        // What is before the first one that is here is asked for when somebody goes there.
        TopicPage { Place: 0, Before: { } before, IsLoadingOlder: false } topic when rowCount < 0 => Step.Of(
            state.ReplaceTop(topic with { IsLoadingOlder = true, IsFollowing = false }),
            new Effect.StopFollowing(),
            new Effect.LoadMessages(topic.Request, topic.Topic, MessageFilterText.Parse(topic.FilterText), before)),
        TopicPage { IsFollowing: true } topic when rowCount < 0 =>
            Step.Of(state.ReplaceTop(topic.Move(rowCount)), new Effect.StopFollowing()),
        TopicPage { IsFollowing: false } topic when rowCount == int.MaxValue => BrowseReducer.ToggleFollow(state, topic),
        ListPage list => state.ReplaceTop(list.Move(rowCount)),
        TextPage text => state.ReplaceTop(text.Move(rowCount, state.Room)),
        _ => state,
    };

    /// <summary>A click on a row chooses it, a second one opens it.</summary>
    public static Step Choose(MonitorState state, MonitorEvent.RowChosen chosen)
    {
        if (state.Top is not ListPage list)
        {
            return state;
        }

        Step moved = Move(state, chosen.Row - list.Place);
        if (!chosen.IsOpened)
        {
            return moved;
        }

        Step opened = KeyReducer.Run(moved.State, list is CommandsPage ? MonitorCommand.Confirm : MonitorCommand.OpenSelected);
        return opened with { Effects = moved.Effects.AddRange(opened.Effects) };
    }
}
