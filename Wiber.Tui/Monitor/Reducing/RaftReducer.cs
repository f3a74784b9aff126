using System.Collections.Immutable;
using System.Globalization;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Merges the nodes' records of Raft events, reports the important ones, and scrolls through them.</summary>
internal static class RaftReducer
{
    private const int EventsMax = 2_000;
    private const int PageEvents = 5;

    public static MonitorState Take(MonitorState state, RaftEvent happened)
    {
        int place = state.RaftEvents.FindLastIndex(each => each.TimeMs <= happened.TimeMs) + 1;
        ImmutableList<RaftEvent> events = state.RaftEvents.Insert(place, happened);
        MonitorState next = state with { RaftEvents = events.Count > EventsMax ? events.RemoveAt(0) : events };
        return happened.Kind switch
        {
            RaftEventKinds.Leader => ReportLeader(next, happened),
            RaftEventKinds.Discard => Report(next, CreateNote(happened, Tone.Warning, $"{happened.Node} {happened.Text}: {ListEntries(happened)}")),
            _ => next,
        };
    }

    /// <summary>The discarded entries with their messages.</summary>
    public static string ListEntries(RaftEvent discard)
    {
        long unlisted = (discard.LastIndex - discard.FirstIndex + 1 - discard.Entries?.Count) ?? 0;
        return string.Join(", ", discard.Entries ?? []) + (unlisted > 0 ? $", and {unlisted} more entries" : "");
    }

    /// <summary>The other keys of the log view return to the panes, where their effect shows.</summary>
    public static MonitorState Do(MonitorState state, MonitorCommand command) => command switch
    {
        MonitorCommand.ScrollUp => Scroll(state, -1),
        MonitorCommand.ScrollDown => Scroll(state, 1),
        MonitorCommand.PageUp => Scroll(state, -PageEvents),
        MonitorCommand.PageDown => Scroll(state, PageEvents),
        MonitorCommand.ScrollToStart => Scroll(state, -EventsMax),
        MonitorCommand.ScrollToEnd => Scroll(state, EventsMax),
        MonitorCommand.SearchOlder or MonitorCommand.SearchNewer => state,
        _ => LogKeys.Do(state with { ShowsRaft = false }, command),
    };

    public static MonitorState Scroll(MonitorState state, int count)
    {
        int bottom = Math.Max(0, FindBottom(state) + count);
        return state with { RaftBottom = bottom < state.RaftEvents.Count - 1 ? state.RaftEvents[bottom] : null };
    }

    /// <summary>The index of the last event that is shown, or -1 if there are none.</summary>
    public static int FindBottom(MonitorState state) =>
        state.RaftBottom is { } bottom ? Math.Max(0, state.RaftEvents.IndexOf(bottom)) : state.RaftEvents.Count - 1;

    private static MonitorState ReportLeader(MonitorState state, RaftEvent won)
    {
        string delay = "";
        if (state.LeaderLoss is { } loss && won.Term > loss.Term)
        {
            // Only a node that has followed the lost leader fails over from it. Its clock can be behind this one.
            long ms = won.TimeMs - loss.Time.ToUnixTimeMilliseconds();
            delay = ms < 0 || won.Peer != loss.Node || won.Node == loss.Node ? "" : string.Create(CultureInfo.InvariantCulture, $", {ms} ms after {loss.Cause}");
            state = state with { LeaderLoss = null };
        }

        Note note = CreateNote(won, Tone.Good, $"{won.Node} {won.Text}{delay}: {won.Reason}");
        return Report(state, note) with { LeaderNote = state.LeaderNote?.Event?.Term > won.Term ? state.LeaderNote : note };
    }

    /// <summary>The records are read one after the other, so the first read of each has events that precede those of the others.</summary>
    private static MonitorState Report(MonitorState state, Note note) => state.Tell(note, other => other.Event is not null && other.Time > note.Time);

    private static Note CreateNote(RaftEvent happened, Tone tone, string text) =>
        new(DateTimeOffset.FromUnixTimeMilliseconds(happened.TimeMs), tone, text) { Event = happened };
}
