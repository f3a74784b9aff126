using System.Text.RegularExpressions;

namespace Wiber.Fixtures.Released;

/// <summary>The names in the code spans of "Before you upgrade", in the changelog's section "Unreleased".</summary>
internal sealed class UpgradeSteps
{
    private readonly HashSet<string> _names;

    public UpgradeSteps(string changelog)
    {
        string unreleased = ReadSection(changelog.ReplaceLineEndings("\n"), "## Unreleased");
        string steps = ReadSection(unreleased, "### Before you upgrade");
        _names = [.. Regex.Matches(steps, "`[^`]+`").SelectMany(span => SplitNames(span.Value))];
    }

    /// <summary>
    /// Returns the removals that no step names. A step that names a removed command or type also covers its options or members.
    /// </summary>
    public string[] FindUnnamed(IEnumerable<string> removed)
    {
        string[][] paths = [.. removed.Select(SplitNames)];
        string[][] named = [.. paths.Where(path => _names.Contains(path[^1]))];
        return [.. removed.Where((_, i) => !named.Any(owner => paths[i].Take(owner.Length).SequenceEqual(owner)))];
    }

    /// <summary>Returns the qualified name in a line of a PublicAPI file, without modifiers, parameters or accessor.</summary>
    public static string NameOfMember(string line)
    {
        string signature = Regex.Match(line, @"Wiber\.[^ (]+").Value;
        return Regex.Replace(signature, @"<[^>]*>?|\.(get|set|init)$", "");
    }

    private static string ReadSection(string text, string heading)
    {
        string level = heading.Split(' ')[0];
        return Regex.Match(text, $@"^{heading}$(.*?)(^{level} |\z)", RegexOptions.Multiline | RegexOptions.Singleline).Groups[1].Value;
    }

    /// <summary>Omits punctuation and the positions of arguments, such as <c>&lt;0&gt;</c>.</summary>
    private static string[] SplitNames(string text) =>
        [.. Regex.Matches(text, @"[-/]*[A-Za-z][-\w/{}]*").Select(match => match.Value)];
}
