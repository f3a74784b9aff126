using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Appends lines to a node's log.</summary>
internal static class LogReducer
{
    public static MonitorState Read(MonitorState state, MonitorEvent.LogRead read)
    {
        if (state.Find(read.Node) is not { } node)
        {
            return state;
        }

        foreach (string text in read.Lines)
        {
            node.Log.Add(LogLine.Parse(node.Id, text));
        }

        // The buffer changes in place, and only a new state is drawn.
        return state with { Nodes = state.Nodes };
    }
}
