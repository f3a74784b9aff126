using System.Text.RegularExpressions;

namespace Wiber.Admin.Services;

/// <summary>Splits the command line of a service into its program and arguments.</summary>
internal static partial class CommandWords
{
    /// <param name="command">The value of ExecStart=.</param>
    /// <param name="instance">The value of the specifier %i.</param>
    public static string[] SplitSystemd(string command, string instance) =>
    [
        .. Word().Matches(command).Select(word => SystemdEscape().Replace(word.Groups["text"].Value, escape => escape.Value switch
        {
            "%i" => instance,
            { Length: > 2 } hex => ((char)Convert.FromHexString(hex.AsSpan(2))[0]).ToString(),
            var pair => pair[1..],
        })),
    ];

    /// <summary>Backslashes are doubled only before a quotation mark.</summary>
    public static string[] SplitWindows(string command) =>
    [
        .. Word().Matches(command).Select(word => word.Value.StartsWith('"')
            ? BeforeQuote().Replace(word.Groups["text"].Value, run => run.Value[..(run.Length / 2)])
            : word.Value),
    ];

    [GeneratedRegex(@"(\\+)(?=""|$)")]
    public static partial Regex BeforeQuote();

    [GeneratedRegex(@"""(?<text>(?:\\.|[^""\\])*)""|(?<text>\S+)")]
    private static partial Regex Word();

    [GeneratedRegex(@"\\x[0-9a-f]{2}|\\.|%[%i]|\$\$")]
    private static partial Regex SystemdEscape();
}
