using System.Text.RegularExpressions;

namespace Wiber.Tui.Monitor.State;

/// <summary>Selects and shortens the log lines that the panes show by default: roles, votes, faults and catch-up.</summary>
internal static partial class LogStory
{
    /// <summary>The line in a few words, or null for a detail. A line of an unknown kind is part of the story.</summary>
    public static string? Of(string node, LogLine line)
    {
        bool isPlain = line.Level is "" or "INF";
        string text = line.Brief ?? line.Text;
        if (text.StartsWith("CLOCK ->", StringComparison.Ordinal) || (isPlain && Detail().IsMatch(text)))
        {
            return null;
        }

        if (Change().Match(text) is not { Success: true } change)
        {
            return isPlain || line.Brief is not null ? Subject().Replace(text, "") : $"{line.Level} {text}";
        }

        (string name, string term, Group reason) = (change.Groups["name"].Value, change.Groups["term"].Value, change.Groups["reason"]);
        if (!reason.Success)
        {
            return name == node ? null : $"follows {name} in term {term}";
        }

        // A pre-vote does not change the term.
        return name == "PRE-CANDIDATE" ? $"pre-candidate: {reason.Value}" : $"{name.ToLowerInvariant()}, term {term}: {reason.Value}";
    }

    /// <summary>A follower's STATE line that names the leader is followed by a LEADER line.</summary>
    [GeneratedRegex(@"^(CLOCK:|CONTACT:|VERSION ->|MEMBERS ->|TLS |log recovered:|STATE -> FOLLOWER .* leads term \d+$)")]
    private static partial Regex Detail();

    [GeneratedRegex(@"^(STATE|LEADER) -> (?<name>\S+) \(term (?<term>\d+)\)(: (?<reason>.*))?$")]
    private static partial Regex Change();

    [GeneratedRegex("^(VOTE|DISCARD|CATCH-UP): ")]
    private static partial Regex Subject();
}
