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

    /// <summary>The options with which the arguments of a task that runs pwsh or powershell.exe begin.</summary>
    private static readonly string[] ShellOptions =
        ["Command", "ep", "ExecutionPolicy", "File", "NoLogo", "noni", "NonInteractive", "nop", "NoProfile", "WindowStyle"];

    /// <summary>Returns the first word that names a parameter of the script, or null.</summary>
    /// <param name="text">The payload.</param>
    /// <param name="script">The script.</param>
    /// <param name="isLine">Whether the text begins with that parameter, or with an option of PowerShell itself.</param>
    public static string? FindParameter(string text, CommandMetadata script, out bool isLine)
    {
        string[] own =
        [
            .. script.Parameters.Values.SelectMany(each => each.Aliases.Prepend(each.Name)),
            .. script.SupportsShouldProcess ? (string[])["WhatIf", "Confirm"] : [],
        ];
        string?[] names = Array.ConvertAll(text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries), NameOf);
        string? first = names.FirstOrDefault();
        isLine = IsAbbreviation(first) || ShellOptions.Contains(first, StringComparer.OrdinalIgnoreCase);
        return isLine ? Array.Find(names, IsAbbreviation) : Array.Find(names, name => own.Contains(name, StringComparer.OrdinalIgnoreCase));

        bool IsAbbreviation(string? name) =>
            name is { Length: > 0 } && Array.Exists(own, each => each.StartsWith(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>pwsh -File also accepts two dashes, and people who type them may write DryRun as dry-run.</summary>
    private static string? NameOf(string word)
    {
        string option = word.Trim('"', '\'');
        string name = option.TrimStart(Dashes);
        return option.Length - name.Length is 1 or 2 ? name.Split(':', '=')[0].Replace("-", "", StringComparison.Ordinal) : null;
    }
}
