using System.Text.RegularExpressions;

namespace Wiber.Tui.Monitor.State;

/// <summary>Shortens a node's routine log lines for a narrow pane. The log file and the zoomed pane keep the details.</summary>
internal static partial class BriefLog
{
    /// <summary>Returns null for a line that has no short form.</summary>
    public static string? Of(string text) =>
        Peer().Match(text) is { Success: true } peer ? $"{peer.Groups["id"]} is {(peer.Groups["lost"].Success ? "unreachable" : "connected")}"
        : Detailed().Match(text) is { Success: true } line ? line.Result("${head}${term}")
        : null;

    [GeneratedRegex("^((?<lost>no connection)|connected) to peer (?<id>[^ :]+)", RegexOptions.ExplicitCapture)]
    private static partial Regex Peer();

    [GeneratedRegex(
        @"^((?<head>LEADER -> \S+) at \S+(?<term> \(term \d+\))|(?<head>CLOCK -> (leading|following \S+)) \(|(?<head>HEALTH -> \w+):)",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Detailed();
}
