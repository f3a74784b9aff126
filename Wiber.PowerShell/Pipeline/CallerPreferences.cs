using System.Management.Automation;
using System.Management.Automation.Runspaces;

namespace Wiber.PowerShell.Pipeline;

/// <summary>Reads the preferences of a cmdlet's callers, which the functions of a module do not inherit.</summary>
internal static class CallerPreferences
{
    private const string Preference = "WhatIfPreference";

    /// <summary>Returns a caller that runs with -WhatIf or $WhatIfPreference, or null. The nearest explicit -WhatIf decides.</summary>
    public static string? FindWhatIf(PSCmdlet cmdlet)
    {
        if (ScriptSwitches.ReadOwn(cmdlet, ScriptSwitches.WhatIf) is false)
        {
            return null;
        }

        foreach (CallStackFrame frame in Runspace.DefaultRunspace.Debugger.GetCallStack())
        {
            InvocationInfo? call = frame.InvocationInfo;
            object? value = frame.GetFrameVariables().GetValueOrDefault(Preference)?.Value
                ?? call?.BoundParameters.GetValueOrDefault(ScriptSwitches.WhatIf);
            if (LanguagePrimitives.IsTrue(value ?? call?.MyCommand?.Module?.SessionState?.PSVariable.GetValue(Preference)))
            {
                return call?.MyCommand?.Name is { Length: > 0 } name ? name : "the calling script";
            }

            if (value is not null)
            {
                return null;
            }
        }

        return null;
    }
}
