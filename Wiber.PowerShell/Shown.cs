using System.Collections;
using System.Globalization;
using System.Management.Automation;
using System.Text;
using Wiber.PowerShell.Groups;
using Wiber.PowerShell.Jobs;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell;

/// <summary>
/// How Wiber.Format.ps1xml shows values, also where only copies of them are left, as after Import-Clixml: a state is a number with a
/// name there, and a time a heap of properties.
/// </summary>
public static class Shown
{
    private const string Green = "\e[32m";
    private const string Yellow = "\e[33m";
    private const string Red = "\e[31m";
    private const string Cyan = "\e[36m";
    private const string Grey = "\e[90m";
    private const string Reset = "\e[0m";
    private const string Unknown = "Unknown";

    private static readonly Dictionary<string, string> Colors = new(StringComparer.Ordinal)
    {
        ["Leader"] = Green,
        ["Leading"] = Green,
        ["Ok"] = Green,
        ["Joining"] = Cyan,
        ["Learner"] = Cyan,
        ["Candidate"] = Yellow,
        ["Waiting"] = Yellow,
        ["NoLeader"] = Yellow,
        ["Suspended"] = Yellow,
        ["Unattended"] = Yellow,
        ["Paused"] = Yellow,
        ["Rebalancing"] = Yellow,
        ["Holdover"] = Yellow,
        ["Warning"] = Yellow,
        ["WRN"] = Yellow,
        ["Retrying"] = Yellow,
        ["Failing"] = Red,
        ["Dead"] = Red,
        ["Expired"] = Red,
        ["Down"] = Red,
        ["Unsynchronized"] = Red,
        ["Unreachable"] = Red,
        ["Error"] = Red,
        ["ERR"] = Red,
        ["CRT"] = Red,
        [Unknown] = Grey,
    };

    /// <summary>A state, a role or a level, in its colour; a line where nothing is known.</summary>
    public static string State(PSObject? value) => value?.ToString() is { } name && name != Unknown ? Paint(name, name) : Paint("-", Unknown);

    /// <summary>A node with its role, in the colour of that.</summary>
    public static string Node(string? id, PSObject? role) => role?.ToString() is { } name && name != Unknown
        ? Paint($"{id} ({name})", name)
        : Paint($"{id} (down)", Unknown);

    /// <summary>A node's health verdict, highlighted unless it is ok.</summary>
    public static string Health(string? verdict) => verdict is null or "ok" ? verdict ?? "" : Paint(verdict, "Warning");

    /// <summary>The name of a job, a run or a queue, shortened so that it differs from those that were listed with its row.</summary>
    public static string Name(string? name, int width, object? row = null) => JobNames.Shorten(name ?? "", width, Argument.Base(row) switch
    {
        WiberJob job => job.ListedNames,
        WiberConsumerGroup queue => queue.ListedNames,
        _ => null,
    });

    /// <summary>
    /// One or several occurrences of a schedule, one on each line, in the schedule's time zone if this machine knows it, or else with
    /// their own offsets.
    /// </summary>
    public static string Occurrences(object[]? times, string? zone) => Occurrences(times, zone, "yyyy-MM-dd HH:mm:sszzz");

    /// <inheritdoc cref="Occurrences(object[], string)"/>
    public static string Occurrences(object[]? times, string? zone, string format) => string.Join('\n', (times ?? []).Select(each =>
        !InstantTransformationAttribute.TryRead(Argument.Unwrap(each), default, out DateTimeOffset time) ? ""
        : (TimeZoneInfo.TryFindSystemTimeZoneById(zone ?? "", out TimeZoneInfo? found)
            ? TimeZoneInfo.ConvertTime(time, found) : time)
            .ToString(format, CultureInfo.InvariantCulture)));

    /// <summary>An exact duration with its unit, such as 7d.</summary>
    public static string Duration(TimeSpan value) => Quantity.Time((long)value.TotalMilliseconds);

    /// <summary>An approximate duration, such as 2m 8s.</summary>
    public static string Elapsed(TimeSpan value) => Quantity.RoughTime(Math.Max(0, (long)value.TotalMilliseconds));

    /// <summary>A time of day where the user is; nothing for none.</summary>
    public static string Time(object? value, string format) =>
        InstantTransformationAttribute.TryRead(Argument.Unwrap(value), default, out DateTimeOffset time)
            ? time.ToLocalTime().ToString(format, CultureInfo.InvariantCulture)
            : "";

    /// <summary>A size with its unit; empty if it is unknown.</summary>
    public static string Size(long? bytes) => bytes is { } known ? Quantity.RoughBytes(known) : "";

    /// <summary>A line of a log, with its control characters escaped.</summary>
    public static string Line(string? text) => TerminalText.Escape(text ?? "");

    /// <summary>A part of a message that may be text or bytes.</summary>
    public static string Part(object? value) =>
        Argument.Base(value) is byte[] bytes ? $"base64:{Convert.ToBase64String(bytes)}" : value?.ToString() ?? "";

    /// <summary>The value itself, or its escaped text if that could control a terminal. The build applies it to all views.</summary>
    public static object? Safe(object? value)
    {
        string text = Argument.Base(value) is IEnumerable items and not (string or byte[])
            ? $"{{{string.Join(", ", items.Cast<object?>().Select(TextOf))}}}"
            : TextOf(value);
        string escaped = TerminalText.EscapeLines(text);
        return escaped == text ? value : escaped;
    }

    /// <summary>
    /// Wraps a text between words, and continues a word that exceeds the width on the next line. PowerShell would break words, in
    /// most cultures even short ones. The build applies it to the tables that wrap.
    /// </summary>
    public static string Wrap(object? value, int width)
    {
        var wrapped = new StringBuilder();
        foreach (string line in TextOf(value).Split('\n'))
        {
            int start = wrapped.Length;
            foreach (string word in line.Split(' ', StringSplitOptions.RemoveEmptyEntries).SelectMany(each => Split(each, width)))
            {
                if (wrapped.Length > start)
                {
                    bool fits = wrapped.Length - start + 1 + word.Length <= width;
                    wrapped.Append(fits ? ' ' : '\n');
                    start = fits ? start : wrapped.Length;
                }

                wrapped.Append(word);
            }

            wrapped.Append('\n');
        }

        return wrapped.ToString().TrimEnd();
    }

    /// <summary>Splits a word into pieces of at most a width, without splitting a surrogate pair.</summary>
    private static IEnumerable<string> Split(string word, int width)
    {
        for (int start = 0, end; start < word.Length; start = end)
        {
            end = Math.Min(word.Length, start + Math.Max(width, 2));
            end -= end < word.Length && char.IsLowSurrogate(word[end]) ? 1 : 0;
            yield return word[start..end];
        }
    }

    private static string TextOf(object? value) => Argument.Base(value) is null or byte[] ? "" : PSObject.AsPSObject(value).ToString();

    private static string Paint(string text, string state) =>
        Colors.TryGetValue(state, out string? color) ? $"{color}{TerminalText.Escape(text)}{Reset}" : TerminalText.Escape(text);
}
