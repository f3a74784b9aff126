using Wiber.Admin.Lifecycle;
using Wiber.Client.Processes;
using Wiber.Platform.Processes;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>What came of an action, in a line.</summary>
internal static class ActionText
{
    public static string Of(IReadOnlyList<StartedNode> nodes) =>
        nodes.All(node => node.Before != NodeRunState.Down && node.Error is null)
        ? "all nodes are already running"
        : string.Join(", ", nodes.Select(node =>
            node.Error is { } error ? $"{node.Node.Id}: {Line(error.LocalMessage)}"
            : node.Before == NodeRunState.Down ? $"{node.Node.Id} started"
            : $"{node.Node.Id} was {node.Before.ToString().ToLowerInvariant()}"));

    public static string Of(IReadOnlyList<StoppedNode> nodes) =>
        string.Join(", ", nodes.Select(node => Of(node.Node.Id, node.Outcome)));

    public static string Of(string node, NodeStopOutcome outcome) => outcome switch
    {
        NodeStopOutcome.WasDown => $"{node} was already down",
        NodeStopOutcome.Stopped => $"{node} stopped",
        _ => $"{node} did not stop in time and was killed",
    };

    public static string Of(NodeIsolation node) => node.IsolatedFrom.Count == 0
        ? $"{node.Node} is reconnected at full speed"
        : $"{node.Node} is isolated from {string.Join(",", node.IsolatedFrom)}";

    public static string OfSkew(string node, long skewMs) =>
        skewMs == 0 ? $"the clock of {node} is no longer skewed" : $"the clock of {node} is {ClockSkew.Describe(skewMs)}";

    /// <summary>A text of any origin on one line.</summary>
    public static string Line(string text) => TerminalText.Escape(text.ReplaceLineEndings(" ").Trim());
}
