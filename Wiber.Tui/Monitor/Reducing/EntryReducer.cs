using Wiber.Protocol.Messages;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>What was written: a message, a filter, a search, the name of a command.</summary>
internal static class EntryReducer
{
    public static Step Use(MonitorState state, string text)
    {
        if (state.Top is not LinePage line)
        {
            return state;
        }

        MonitorState left = state.Close();
        string? given = text.Length == 0 ? null : text;
        return line.Purpose switch
        {
            LinePurpose.FilterLogs => left with { LogFilter = given },
            LinePurpose.SearchLog => left with { LogSearch = given },
            LinePurpose.FindJob => CauseReducer.Find(left, text.Trim()),
            LinePurpose.FilterList => left.Top is FilterablePage list ? BrowseReducer.Filter(left, list, text) : left,
            _ => left.Top is TopicPage topic ? BrowseReducer.Filter(left, topic, text.Trim()) : left,
        };
    }

    /// <summary>Narrows the list above the input line while the user types.</summary>
    public static MonitorState Type(MonitorState state, string text) => (state.Top, state.Close()) switch
    {
        (CommandsPage, var below) => state.ReplaceTop(CommandsPage.Of(text, below)),
        (LinePage { Purpose: LinePurpose.FilterList } line, { Top: FilterablePage list } below) =>
            below.ReplaceTop(list.WithFilter(text)).Open(line),
        _ => state,
    };

    /// <summary>Closes the input, and restores the filter that a list had before.</summary>
    public static MonitorState Cancel(MonitorState state) => (state.Top is LinePage line ? Type(state, line.Text) : state).Close();

    public static Step Publish(MonitorState state, MonitorEvent.MessageWritten written)
    {
        if (!TopicName.TryValidate(written.Topic, out _))
        {
            return state.Tell(
                Tone.Warning,
                written.Topic.Length == 0 ? "enter a topic" : $"\"{written.Topic}\" is not a valid topic name; {TopicName.Rule}");
        }

        CommandText text = CommandTexts.Publish(state.Cluster, written.Topic, written.Payload, written.Message);
        return Step.Of(
            state.Close().Tell(text) with { LastTopic = written.Topic }, new Effect.Publish(written.Topic, written.Message));
    }
}
