using System.Management.Automation;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>
/// Recognizes a command line in a payload, which would reach the script as one argument and lose its switches. It is never bound,
/// because a file name from a user must not become a switch.
/// </summary>
internal static class ArgumentLine
{
    /// <summary>PowerShell accepts these before a parameter's name, because word processors produce them.</summary>
    private static readonly char[] Dashes = ['-', '\u2013', '\u2014', '\u2015'];

    /// <summary>Returns the first word that names a parameter of the script, or null.</summary>
    /// <param name="text">The payload.</param>
    /// <param name="script">The script.</param>
    /// <param name="isLine">Whether the text begins with a dash, which ordinary text does not.</param>
    public static string? FindParameter(string text, CommandMetadata script, out bool isLine)
    {
        string[] own =
        [
            .. script.Parameters.Values.SelectMany(each => each.Aliases.Prepend(each.Name)),
            .. script.SupportsShouldProcess || script.Parameters.Count > 0 ? (string[])["WhatIf", "Confirm"] : [],
        ];
        string[] words =
            Array.ConvertAll(text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries), word => word.Trim('"', '\''));
        bool allowsAbbreviations = isLine = words is [[var first, ..], ..] && Dashes.Contains(first);
        return words.Where(word => word is [var dash, ..] && Dashes.Contains(dash))
            .Select(word => word.TrimStart(Dashes).Split(':', '=')[0])
            .FirstOrDefault(name => name.Length > 0 && Array.Exists(own, each =>
                each.StartsWith(name, StringComparison.OrdinalIgnoreCase) && (allowsAbbreviations || each.Length == name.Length)));
    }
}
