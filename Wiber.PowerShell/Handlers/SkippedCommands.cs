using System.Collections;
using System.Management.Automation;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The calls of an attempt that ran with -WhatIf, and were not repeated without it. This is the runspace's <c>$WhatIfPreference</c>,
/// because a real call reveals itself only by reading that variable in ShouldProcess.
/// </summary>
internal sealed class SkippedCommands : PSVariable
{
    private readonly Hashtable _namesByCall = new(StructuralComparisons.StructuralEqualityComparer);

    public SkippedCommands(PSVariableIntrinsics globals)
        : base("WhatIfPreference", false)
    {
        globals.Remove(Name);
        globals.Set(this);
    }

    public string? First => _namesByCall.Values.Cast<string>().FirstOrDefault();

    public override object? Value
    {
        get
        {
            // A command reads the variable once, so its other piped objects are unknown.
            if (_namesByCall.Count > 0 && !LanguagePrimitives.IsTrue(base.Value)
                && EngineInternals.CurrentCommand is PSCmdlet { MyInvocation.ExpectingInput: false } command
                && ScriptSwitches.ReadOwn(command, ScriptSwitches.WhatIf) is not true)
            {
                _namesByCall.Remove(Identify(command));
            }

            return base.Value;
        }

        set => base.Value = value;
    }

    /// <summary>Call it when a command writes to the host, as each does for an action that it skips.</summary>
    public void Observe(PSCmdlet command)
    {
        if (ScriptSwitches.IsWhatIf(command))
        {
            _namesByCall[Identify(command)] = command.MyInvocation.MyCommand.Name;
        }
    }

    public void Clear() => _namesByCall.Clear();

    private static object?[] Identify(PSCmdlet command) =>
    [
        command.MyInvocation.MyCommand.Name,
        command.SessionState.Path.CurrentLocation.Path,
        .. command.MyInvocation.BoundParameters
            .Where(each => !Cmdlet.CommonParameters.Contains(each.Key) && !Cmdlet.OptionalCommonParameters.Contains(each.Key))
            .OrderBy(each => each.Key, StringComparer.Ordinal)
            .Select(each => (each.Key, Snapshot(each.Value))),
    ];

    /// <summary>A script can refill a collection between two calls.</summary>
    private static object? Snapshot(object? value) => Argument.Base(value) is ICollection items ? items.Cast<object>().ToArray() : value;
}
