using System.Management.Automation;
using System.Management.Automation.Language;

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

    private static readonly string[] CommonAliases = ["db", "ea", "ev", "infa", "iv", "ob", "ov", "proga", "pv", "vb", "wa", "wv"];
    private static readonly string[] SafetySwitches = ["WhatIf", "wi", "Confirm", "cf"];

    /// <summary>Returns the first parameter that the text names, or null.</summary>
    /// <param name="text">The payload.</param>
    /// <param name="script">The script.</param>
    /// <param name="syntax">The script's syntax tree.</param>
    /// <param name="isLine">Whether the text begins with that parameter, or with an option of PowerShell itself.</param>
    public static string? FindParameter(string text, CommandMetadata script, Ast syntax, out bool isLine)
    {
        string[] own =
        [
            .. script.Parameters.Values.SelectMany(each => each.Aliases.Prepend(each.Name)),
            .. script.SupportsShouldProcess ? SafetySwitches : [],
        ];
        string[] common = IsAdvanced(syntax) ? [.. Cmdlet.CommonParameters] : [];
        string[] words = Array.ConvertAll(text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries), word => word.Trim('"', '\''));
        string[] options = Array.ConvertAll(words, OptionOf);
        string first = options.FirstOrDefault("");
        string? named = options.Select(FindOwn).FirstOrDefault(name => name is not null);

        // The options of other programs, such as -v, abbreviate common parameters, so those need a parameter of the script after them.
        bool isPrefix = FindExact(ShellOptions, first) is not null
            || (common.Length > 0 && (FindAbbreviated(common, first) ?? FindExact(CommonAliases, first)) is not null);
        string? leading = FindOwn(first) ?? (isPrefix ? named : null) ?? FindExact(common, first);
        isLine = leading is not null;

        // A word such as /DryRun may be a path, and $args may receive any option, so neither proves a line.
        return leading ?? named
            ?? words.Where(word => word.StartsWith('/')).Select(word => FindExact([.. own, .. SafetySwitches], NameOf(word[1..])))
                .FirstOrDefault(name => name is not null)
            ?? (Array.Find(options, option => option.Length > 0 && char.IsLetter(option[0])) is { } any && ReadsArgs(syntax) ? any : null);

        string? FindOwn(string option) => FindExact(own, option) ?? FindAbbreviated(own, option) ?? FindExact(SafetySwitches, option);
    }

    /// <summary>Whether the script itself, not one of its functions, reads $args.</summary>
    public static bool ReadsArgs(Ast syntax) => syntax.Find(
        node => node is VariableExpressionAst variable && variable.VariablePath.UserPath.Equals("args", StringComparison.OrdinalIgnoreCase),
        searchNestedScriptBlocks: false) is not null;

    private static bool IsAdvanced(Ast syntax) => (syntax as ScriptBlockAst)?.ParamBlock is { } block
        && block.Attributes.Concat(block.Parameters.SelectMany(each => each.Attributes.OfType<AttributeAst>()))
            .Select(each => each.TypeName.GetReflectionAttributeType())
            .Any(type => type == typeof(CmdletBindingAttribute) || type == typeof(ParameterAttribute));

    private static string? FindExact(string[] names, string option) =>
        Array.Find(names, name => NameOf(name).Equals(option, StringComparison.OrdinalIgnoreCase));

    private static string? FindAbbreviated(string[] names, string option) =>
        Array.Find(names, name => option.Length > 0 && NameOf(name).StartsWith(option, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the name after a dash, or an empty string. pwsh -File also accepts two dashes.</summary>
    private static string OptionOf(string word) =>
        word.TrimStart(Dashes) is var rest && word.Length - rest.Length is 1 or 2 ? NameOf(rest) : "";

    /// <summary>Omits the value and all hyphens, because people may write DryRun as dry-run.</summary>
    private static string NameOf(string text) => text.Split(':', '=')[0].Replace("-", "", StringComparison.Ordinal);
}
