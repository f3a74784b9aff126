using System.Management.Automation;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>The commands of an attempt whose last call ran with -WhatIf. A rehearsal before the real call is not a dry run.</summary>
internal sealed class SkippedCommands(SessionState session) : IDisposable
{
    private readonly HashSet<string> _names = [];

    public string? First => _names.FirstOrDefault();

    /// <summary>Call it when a command writes to the host, as each does for an action that it skips.</summary>
    public void Observe(PSCmdlet command)
    {
        if (ScriptSwitches.IsWhatIf(command) && _names.Add(command.MyInvocation.MyCommand.Name))
        {
            session.InvokeCommand.PostCommandLookupAction -= OnCall;
            session.InvokeCommand.PostCommandLookupAction += OnCall;
        }
    }

    public void Dispose() => session.InvokeCommand.PostCommandLookupAction -= OnCall;

    private void OnCall(object? sender, CommandLookupEventArgs call)
    {
        // In a dry run, a later call with -WhatIf:$false writes a log, and does not make up for the skipped one.
        if (!LanguagePrimitives.IsTrue(session.PSVariable.GetValue("WhatIfPreference")))
        {
            _names.Remove(((call.Command as AliasInfo)?.ResolvedCommand ?? call.Command).Name);
        }
    }
}
