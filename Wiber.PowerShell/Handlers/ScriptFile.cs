using System.Collections;
using System.Management.Automation;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Errors;
using Shell = System.Management.Automation.PowerShell;

namespace Wiber.PowerShell.Handlers;

/// <summary>The script of -FilePath, whose parameters receive the payload. PowerShell loads the file for each message.</summary>
internal sealed class ScriptFile
{
    /// <summary>The variable that replaces $_, so that the script can be a parent and read the counts of a run.</summary>
    public const string MessageVariable = "WiberMessage";

    private readonly string _path;

    /// <exception cref="CommandException">The path is not that of a script.</exception>
    public ScriptFile(string path) => _path = File.Exists(path) && path.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
        ? path
        : throw CommandException.InvalidArgument($"-FilePath {path} is not an existing .ps1 file", "Check the path.", path);

    /// <summary>Adds the call of the script to a pipeline.</summary>
    /// <exception cref="MessageFailedException">The script would run with its defaults instead of the payload.</exception>
    public void AddCall(Shell shell, SessionState session, object? payload)
    {
        shell.AddCommand(_path, useLocalScope: true);
        if (ToTable(payload) is not { } properties)
        {
            if (payload is not (null or ""))
            {
                shell.AddArgument(payload);
            }

            return;
        }

        ParameterMetadata[] parameters = FindParameters(session);
        bool isIgnored = properties.Count > 0 && parameters.Length > 0;
        foreach (ParameterMetadata parameter in parameters)
        {
            if (parameter.Aliases.Prepend(parameter.Name).FirstOrDefault(properties.Contains) is { } name)
            {
                shell.AddParameter(parameter.Name, Convert(properties[name], parameter.ParameterType));
                isIgnored = false;
            }
        }

        if (isIgnored)
        {
            throw new MessageFailedException(
                $"no property of the payload matches a parameter of {Path.GetFileName(_path)}: {string.Join(", ", parameters.Select(each => each.Name))}");
        }
    }

    private static IDictionary? ToTable(object? value) => value is PSObject custom
        ? new Hashtable(custom.Properties.ToDictionary(each => each.Name, each => each.Value), StringComparer.OrdinalIgnoreCase)
        : value as IDictionary;

    /// <summary>PowerShell converts neither a CSV cell to a Boolean nor a JSON object to a hashtable.</summary>
    private static object? Convert(object? value, Type type) => value switch
    {
        string text when type == typeof(SwitchParameter) || type == typeof(bool) =>
            bool.TryParse(text, out bool flag) || text.Length == 0 ? flag : value,
        PSObject when type == typeof(Hashtable) || type == typeof(IDictionary) => ToTable(value),
        _ => value,
    };

    /// <summary>The metadata omits common parameters, so a payload cannot set -WhatIf or -ErrorAction.</summary>
    private ParameterMetadata[] FindParameters(SessionState session) =>
        session.InvokeCommand.GetCommand(_path, CommandTypes.ExternalScript) is { } script
            ? [.. new CommandMetadata(script).Parameters.Values]
            : throw new MessageFailedException($"the script {_path} does not exist");
}
