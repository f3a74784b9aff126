using System.Text.RegularExpressions;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>
/// Finds a named argument in a text payload, which would reach the script as part of its first argument. Text is never split,
/// because a file name from a user must not become a switch.
/// </summary>
internal static partial class ArgumentLine
{
    /// <summary>Returns the first option, or else the first of the parameters that the text names, or null.</summary>
    public static string? FindArgument(string text, string[] parameters) => Option().Match(text) is { Success: true } option
        ? option.Value
        : NamePattern(text).Matches(text).Select(each => each.Value)
            .FirstOrDefault(name => Array.Exists(parameters, parameter => Spelling.Resembles(name, parameter)));

    /// <summary>cmd.exe and Windows PowerShell remove the quotes from JSON in a program's argument.</summary>
    private static Regex NamePattern(string text) =>
        text is ['{', .., '}'] && !text.AsSpan().ContainsAny('"', '=') ? UnquotedName() : Name();

    [GeneratedRegex(@"(?<=[{,\s])(?>[\w-]+)(?=\s*:)")]
    private static partial Regex UnquotedName();

    /// <summary>-Name or --name. PowerShell also accepts the dashes that word processors produce.</summary>
    [GeneratedRegex("""(?<=(^|\s)["']?)[-\u2013-\u2015]{1,2}\p{L}(?>[\w-]*)(?=$|[\s:="'])""")]
    private static partial Regex Option();

    /// <summary>/Name, Name=value, or a name in JSON that its sender has not declared.</summary>
    [GeneratedRegex("""(?<=(^|\s)/)(?>[\w-]+)(?=$|[\s:=])|(?<=^|[\s{;"])(?>[\w-]+)(?="\s*:|\s*=)""")]
    private static partial Regex Name();
}
