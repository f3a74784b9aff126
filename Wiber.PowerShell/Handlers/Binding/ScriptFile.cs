using System.Collections;
using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Text.RegularExpressions;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Text;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers.Isolation;
using Wiber.PowerShell.Messages;
using Shell = System.Management.Automation.PowerShell;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>The script of -FilePath, whose parameters receive the payload. PowerShell loads the file for each message.</summary>
internal sealed class ScriptFile
{
    /// <summary>The variable that replaces $_, so that the script can be a parent and read the counts of a run.</summary>
    public const string MessageVariable = "WiberMessage";

    private const int ReportedNamesMax = 10;
    private const int ReportedNameCharsMax = 80;
    private const int LettersPerTypo = 6;

    private readonly string _path;
    private readonly CultureInfo? _culture;

    /// <param name="path">The script.</param>
    /// <param name="culture">The name of the cells' culture, or null.</param>
    /// <exception cref="CommandException">The path is not that of a script, or the culture does not exist.</exception>
    public ScriptFile(string path, string? culture)
    {
        _path = File.Exists(path) && path.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
            ? path
            : throw CommandException.InvalidArgument($"-FilePath {path} is not an existing .ps1 file", "Check the path.", path);
        try
        {
            _culture = culture is null ? null : CultureInfo.GetCultureInfo(culture, predefinedOnly: true);
        }
        catch (CultureNotFoundException)
        {
            throw CommandException.InvalidArgument(
                $"-Culture {culture} is not a culture of this machine; expected a name such as de-DE",
                "See Get-Culture -ListAvailable.",
                culture);
        }
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public ScriptFile(BinaryReader reader) =>
        (_path, _culture) = (reader.ReadString(), reader.ReadOptional() is { } name ? CultureInfo.GetCultureInfo(name) : null);

    private string Name => Path.GetFileName(_path);

    public void Write(BinaryWriter writer)
    {
        writer.Write(_path);
        writer.WriteOptional(_culture?.Name);
    }

    /// <summary>Adds the call of the script to a pipeline.</summary>
    /// <returns>The warnings about arguments that the script may not receive as they were meant.</returns>
    /// <exception cref="MessageFailedException">
    /// The script would run with its defaults, with a wrong number, or for real instead of as a dry run.
    /// </exception>
    public List<string> AddCall(Shell shell, SessionState session, object? payload)
    {
        shell.AddCommand(_path, useLocalScope: true);
        var cells = new CellReader(_culture);
        string? warning = payload is null or "" ? null
            : ToTable(payload) is { } properties ? AddParameters(shell, Load(session), payload, properties, cells)
            : AddArgument(shell, Load(session), payload, cells);
        return warning is null ? cells.Warnings : [warning, .. cells.Warnings];
    }

    private string? AddArgument(Shell shell, ExternalScriptInfo file, object payload, CellReader cells)
    {
        var script = new CommandMetadata(file);
        if (payload is string json && json.Contains("\"WhatIf\"", StringComparison.OrdinalIgnoreCase)
            && json.TrimStart().StartsWith('{') && script.SupportsShouldProcess)
        {
            throw new MessageFailedException(
                $"the payload is text, so its WhatIf cannot reach {Name}, which did not run; send it as application/json");
        }

        const string Remedy = "send the arguments as a hashtable, such as @{ Name = 'value'; Switch = $true }, or as a JSON object";
        string text = payload is object?[] items ? string.Join(' ', items.OfType<string>()) : payload as string ?? "";
        string? named = ArgumentLine.FindParameter(text, script, file.ScriptBlock.Ast, out bool isLine);
        if (named is not null && isLine)
        {
            throw new MessageFailedException(
                $"the payload is an argument line, whose -{named} cannot reach {Name}, which did not run; {Remedy}");
        }

        shell.AddArgument(FirstArgument.Read(script, payload, cells));
        return named is null
            ? null
            : $"{Name} receives the whole payload as its first argument, including -{JobError.TakeStart(named, ReportedNameCharsMax)}. "
                + $"To set that parameter, {(script.Parameters.Count == 0 ? "declare it in param(), and " : "")}{Remedy}.";
    }

    private string? AddParameters(Shell shell, ExternalScriptInfo script, object payload, IDictionary properties, CellReader cells)
    {
        // The metadata omits common parameters, so a payload cannot set -ErrorAction.
        var metadata = new CommandMetadata(script);
        var unused = new HashSet<string>(properties.Keys.Cast<string>(), StringComparer.OrdinalIgnoreCase);
        var unbound = new List<string>();
        string? dateWarning = null;
        foreach (ParameterMetadata parameter in metadata.Parameters.Values)
        {
            if (parameter.Aliases.Prepend(parameter.Name).FirstOrDefault(unused.Remove) is not { } name)
            {
                unbound.Add(parameter.Name);
            }
            else if (!KeepsDefault(properties[name], parameter, script, isRow: payload is not IDictionary))
            {
                object? value = Convert(properties[name], parameter.ParameterType);
                shell.AddParameter(parameter.Name, value is string text && IsFlag(parameter.ParameterType)
                    ? throw new MessageFailedException($"{CellReader.Describe(name, text)} must be True or False")
                    : cells.Read(name, value, parameter.ParameterType));
                dateWarning ??= parameter.ParameterType == typeof(object)
                    && properties[name] is PSObject { BaseObject: DateTime or DateTimeOffset or DateOnly }
                        ? DatesAsText.DescribeParameter(script.ScriptBlock.Ast, parameter.Name)
                        : null;
            }
        }

        foreach (string name in (string[])["WhatIf", "wi", "Confirm"])
        {
            if (unused.FirstOrDefault(each => Spelling.Resembles(each, name)) is { } key && unused.Remove(key))
            {
                AddSafetySwitch(shell, name, properties[key], metadata.SupportsShouldProcess);
            }
        }

        if (unused.Count > 0 && unbound.Count > 0 && unbound.Count == metadata.Parameters.Count)
        {
            throw new MessageFailedException(
                $"no property of the payload matches a parameter of {Name}: {string.Join(", ", unbound)}; the payload has "
                + List(unused, name => $"'{name}'"));
        }

        // A hashtable is a list of arguments. A row has further columns, so only one that resembles a parameter is a mistake.
        return metadata.Parameters.Count == 0 && !ArgumentLine.ReadsArgs(script.ScriptBlock.Ast)
            ? null
            : Describe([.. unused.Where(name => payload is IDictionary || FindResembled(name, unbound) is not null)], unbound)
                ?? dateWarning;
    }

    /// <summary>Returns the parameter that a column's name, or its first words, spell with at most a typo, as in "Amount (EUR)".</summary>
    private static string? FindResembled(string column, List<string> parameters) => parameters.Find(known =>
        Spelling.Resembles(column, known, known.Length / LettersPerTypo)
        || Regex.Matches(JobError.TakeStart(column, ReportedNameCharsMax), @"[^\p{L}\p{N}]")
            .Any(gap => Spelling.Resembles(column[..gap.Index], known)));

    private static string List(IReadOnlyCollection<string> names, Func<string, string> describe) =>
        string.Join(", ", names.Order(StringComparer.Ordinal).Take(ReportedNamesMax).Select(
            name => describe(JobError.TakeStart(name, ReportedNameCharsMax))))
        + (names.Count > ReportedNamesMax ? $" and {names.Count - ReportedNamesMax} more" : "");

    private static IDictionary? ToTable(object? value) => value is PSObject { BaseObject: PSCustomObject } custom
        ? new Hashtable(custom.Properties.ToDictionary(each => each.Name, each => each.Value), StringComparer.OrdinalIgnoreCase)
        : value as IDictionary;

    private static bool IsFlag(Type type) => type == typeof(SwitchParameter) || type == typeof(bool);

    private static bool IsBlank(object? value) => value is null || (value is string text && string.IsNullOrWhiteSpace(text));

    /// <summary>PowerShell would convert an empty cell to 0 or false. Only for a string is it a value.</summary>
    private static bool KeepsDefault(object? value, ParameterMetadata parameter, ExternalScriptInfo script, bool isRow) =>
        IsBlank(value) && (parameter.ParameterType.GetElementType() ?? parameter.ParameterType) switch
        {
            var type when type == typeof(string) => false,
            var type when type == typeof(object) => (value is not null || isRow) && HasDefault(parameter, script),
            var type => value is not null
                || (type == parameter.ParameterType && type.IsValueType && Nullable.GetUnderlyingType(type) is null),
        };

    private static bool HasDefault(ParameterMetadata parameter, ExternalScriptInfo script) =>
        (script.ScriptBlock.Ast as ScriptBlockAst)?.ParamBlock?.Parameters
            .Any(each => each.Name.VariablePath.UserPath == parameter.Name && each.DefaultValue is not null) is true;

    /// <summary>PowerShell converts neither a CSV cell to a Boolean nor a JSON object to a hashtable.</summary>
    private static object? Convert(object? value, Type type) => value switch
    {
        string text when IsFlag(type) => bool.TryParse(text, out bool flag) ? flag : text is "0" or "1" ? text == "1" : value,
        PSObject when type == typeof(Hashtable) || type == typeof(IDictionary) => ToTable(value) ?? value,
        PSObject typed when !type.IsInstanceOfType(typed.BaseObject)
            && (type == typeof(string) || typed.BaseObject is ValueType) =>
            SentText.Find(value) ?? value,
        object?[] items when type.GetElementType() is { } item => Array.ConvertAll(items, each => Convert(each, item)),
        _ => value,
    };

    private ExternalScriptInfo Load(SessionState session) =>
        (ExternalScriptInfo?)session.InvokeCommand.GetCommand(_path, CommandTypes.ExternalScript)
        ?? throw new MessageFailedException($"the script {_path} does not exist");

    /// <summary>A script must not make changes that its caller wanted to preview or confirm.</summary>
    private void AddSafetySwitch(Shell shell, string name, object? value, bool isSupported)
    {
        if (IsBlank(value))
        {
            return;
        }

        bool isOn = Convert(value, typeof(bool)) switch
        {
            true or 1 => true,
            false or 0 => false,
            _ => throw new MessageFailedException(
                $"{name} must be true or false, but is {ObjectText.Of(value)}, so {Name} did not run"),
        };
        if (isSupported)
        {
            shell.AddParameter(name, isOn);
        }
        else if (isOn)
        {
            throw new MessageFailedException(
                $"the payload has {name}, but {Name} does not support it, so it did not run; add [CmdletBinding(SupportsShouldProcess)]");
        }
    }

    private string? Describe(string[] dropped, List<string> unbound) => dropped.Length == 0
        ? null
        : $"{Name} runs without these arguments, because they match none of its own parameters: "
            + List(dropped, name => (FindResembled(name, unbound) ?? Spelling.FindNearest(name, unbound)) is { } nearest
                ? $"{name} (did you mean {nearest}?)"
                : name);
}
