using System.Collections;
using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Text.RegularExpressions;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers.Isolation;
using Wiber.PowerShell.Messages;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;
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
    /// <exception cref="MessageFailedException">The script would not receive exactly the arguments that were sent.</exception>
    public void AddCall(Shell shell, SessionState session, WiberMessage message)
    {
        object? payload = message.Payload;
        shell.AddCommand(_path, useLocalScope: true);
        if (payload is InvalidJson invalid)
        {
            throw new MessageFailedException($"{Name} did not run, because {invalid.Problem}");
        }

        if (TypesHeader.HasDates(message.Stored) && ParsedDates.FindProblem(payload, Load(session).ScriptContents) is { } problem)
        {
            throw new MessageFailedException($"{Name} did not run, because {problem}");
        }

        payload = payload is PSObject { BaseObject: object?[] } wrapped ? wrapped.BaseObject : payload;
        if (ToTable(payload) is { } properties)
        {
            // A job is a call, unless its sender marked it as a row. A topic's message is not addressed to one script.
            bool isObject = payload is not IDictionary;
            bool isRow = isObject && (message.Stored.Job is null || message.Stored.FindHeader(PayloadTypes.RowHeader) is not null);
            AddParameters(shell, Load(session), properties, isObject, isRow);
        }
        else if (payload is not (null or ""))
        {
            AddArgument(shell, new CommandMetadata(Load(session)), payload);
        }
    }

    private void AddArgument(Shell shell, CommandMetadata script, object payload)
    {
        ParameterMetadata? first = FirstArgument.FindParameter(script, payload);
        string text = payload is object?[] items ? string.Join(' ', items.OfType<string>()) : payload as string ?? "";
        string[] others = [.. script.Parameters.Values.Where(each => each != first).SelectMany(NamesOf), "WhatIf"];
        if (ArgumentLine.FindArgument(text, others) is { } named)
        {
            throw new MessageFailedException(
                $"the payload is text, so its argument {JobError.TakeStart(named, ReportedNameCharsMax)} cannot reach {Name}, which did "
                + "not run; send a hashtable, such as @{ Name = 'text'; Switch = $true }, or an object as application/json "
                + "(in the CLI, with --content-type)");
        }

        shell.AddArgument(first is null ? payload : Read(first.Name, payload, first.ParameterType));
    }

    private void AddParameters(Shell shell, ExternalScriptInfo script, IDictionary properties, bool isObject, bool isRow)
    {
        // The metadata omits common parameters, so a payload cannot set -ErrorAction.
        var metadata = new CommandMetadata(script);
        properties = TrimNames(properties);
        var unused = new HashSet<string>(properties.Keys.Cast<string>(), StringComparer.OrdinalIgnoreCase);
        var unbound = new List<ParameterMetadata>();
        foreach (ParameterMetadata parameter in metadata.Parameters.Values)
        {
            if (NamesOf(parameter).FirstOrDefault(unused.Remove) is not { } name)
            {
                unbound.Add(parameter);
            }
            else if (isRow && properties[name] is null && IsFlag(parameter.ParameterType))
            {
                throw MissingCell(name);
            }
            else if (!KeepsDefault(properties[name], parameter, script, isObject))
            {
                shell.AddParameter(parameter.Name, Read(name, properties[name], parameter.ParameterType));
            }
            else if (CellFormats.IsNumber(parameter.ParameterType) && !HasDefault(parameter, script))
            {
                throw new MessageFailedException(
                    $"{name} is empty, and would be 0, so {Name} did not run; fill the cell, give the parameter a default, or declare it as "
                    + $"[Nullable[{parameter.ParameterType.Name}]]");
            }
        }

        foreach (string name in (string[])["WhatIf", "wi", "Confirm"])
        {
            if (unused.FirstOrDefault(each => Spelling.Resembles(each, name)) is { } key && unused.Remove(key))
            {
                object? value = isRow && name == "WhatIf" ? properties[key] ?? throw MissingCell(key) : properties[key];
                AddSafetySwitch(shell, name, value, metadata.SupportsShouldProcess);
            }
        }

        if (isRow && unused.Count > 0 && unbound.Count > 0 && unbound.Count == metadata.Parameters.Count)
        {
            throw new MessageFailedException(
                $"no property of the payload matches a parameter of {Name}: {string.Join(", ", unbound.Select(each => each.Name))}; the "
                + $"payload has {List(unused, name => $"'{name}'")}");
        }

        // A row has further columns, so only one that resembles a parameter is a mistake.
        List<string> missing = [.. unbound.SelectMany(NamesOf)];
        string[] rejected = [.. unused.Where(name => !isRow || FindResembled(name, missing) is not null)];
        if (rejected.Length > 0)
        {
            throw new MessageFailedException(
                $"{Name} has no parameter for {List(rejected, Suggest)}, so it did not run; correct the payload, or the script's param()"
                + (isObject && !isRow ? ". Only a row that is piped to Start-WiberJob may have other columns" : ""));
        }

        string Suggest(string name) => (FindResembled(name, missing) ?? Spelling.FindNearest(name, missing)) is { } nearest
            ? $"'{name}' (did you mean {nearest}?)"
            : $"'{name}'";
    }

    /// <summary>People type blanks around the names in the header of a table.</summary>
    private Hashtable TrimNames(IDictionary properties)
    {
        var trimmed = new Hashtable(StringComparer.OrdinalIgnoreCase);
        foreach (DictionaryEntry property in properties)
        {
            trimmed[((string)property.Key).Trim()] = property.Value;
        }

        return trimmed.Count == properties.Count ? trimmed : throw new MessageFailedException(
            $"{Name} did not run, because the payload has names that differ only in case or in blanks; rename them");
    }

    /// <summary>Import-Csv returns null for a cell that its line lacks, and an empty string for an empty cell.</summary>
    private MessageFailedException MissingCell(string column) =>
        new($"the row has no cell for the switch {column}, so {Name} did not run; write True or False");

    private object? Read(string name, object? cell, Type type)
    {
        object? value = Convert(cell, type);
        return value is string text && IsFlag(type)
            ? throw new MessageFailedException($"{CellReader.Describe(name, text)} must be True or False")
            : new CellReader(_culture).Read(name, value, type);
    }

    private static IEnumerable<string> NamesOf(ParameterMetadata parameter) => parameter.Aliases.Prepend(parameter.Name);

    /// <summary>Returns the parameter that a column's name, or its first words, spell with at most a typo, as in "Amount (EUR)".</summary>
    private static string? FindResembled(string column, List<string> parameters) => parameters.Find(known =>
        Spelling.Resembles(column, known, known.Length / LettersPerTypo)
        || Spelling.Resembles(column, $"Is{known}")
        || Regex.Matches(JobError.TakeStart(column, ReportedNameCharsMax), @"[^\p{L}\p{N}]")
            .Any(gap => Spelling.Resembles(column[..gap.Index], known)));

    private static string List(IReadOnlyCollection<string> names, Func<string, string> describe) =>
        string.Join(", ", names.Order(StringComparer.Ordinal).Take(ReportedNamesMax).Select(
            name => describe(JobError.TakeStart(name, ReportedNameCharsMax))))
        + (names.Count > ReportedNamesMax ? $" and {names.Count - ReportedNamesMax} more" : "");

    private static IDictionary? ToTable(object? value) => value is PSObject { BaseObject: PSCustomObject or JsonPayload } custom
        ? new Hashtable(custom.Properties.ToDictionary(each => each.Name, each => each.Value), StringComparer.OrdinalIgnoreCase)
        : value as IDictionary;

    private static bool IsFlag(Type type) => type == typeof(SwitchParameter) || type == typeof(bool);

    private static bool IsBlank(object? value) => value is null || (value is string text && string.IsNullOrWhiteSpace(text));

    /// <summary>PowerShell would convert an empty cell to 0 or false. Only for a string is it a value.</summary>
    private static bool KeepsDefault(object? value, ParameterMetadata parameter, ExternalScriptInfo script, bool isObject) =>
        IsBlank(value) && (parameter.ParameterType.GetElementType() ?? parameter.ParameterType) switch
        {
            var type when type == typeof(string) => false,
            var type when type == typeof(object) => (value is not null || isObject) && HasDefault(parameter, script),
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
        0 or 1 when IsFlag(type) => value is 1,
        PSObject when type == typeof(Hashtable) || type == typeof(IDictionary) => ToTable(value) ?? value,
        PSObject typed when type != typeof(string) && Scalars.IsNumber(typed.BaseObject) => typed.BaseObject,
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
            true => true,
            false => false,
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
}
