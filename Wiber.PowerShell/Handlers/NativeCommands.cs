using System.Collections;
using System.Diagnostics;
using System.Management.Automation.Runspaces;
using System.Reflection;

namespace Wiber.PowerShell.Handlers;

/// <summary>Finds the programs that a runspace is running, on systems that do not record which thread started a process.</summary>
/// <remarks>
/// A job object cannot replace this: it takes whole processes, and all handlers share PowerShell's. PowerShell has no API for the
/// list, so it is read by reflection, and is empty if a later version renames a member.
/// </remarks>
internal static class NativeCommands
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    /// <summary>Returns processes that PowerShell owns, and may dispose of at any time.</summary>
    public static Process[] Of(Runspace runspace)
    {
        object? pipeline = typeof(Runspace).GetMethod("GetCurrentlyRunningPipeline", Hidden)?.Invoke(runspace, null);
        object? stopper = Read(pipeline, "_stopper");
        if (Read(stopper, "_syncRoot") is not { } gate)
        {
            return [];
        }

        lock (gate)
        {
            return
            [
                .. ReadAll(stopper, "_stack").SelectMany(processor => ReadAll(processor, "_commands"))
                    .Select(command => Read(command, "_nativeProcess")).OfType<Process>(),
            ];
        }
    }

    private static object? Read(object? owner, string field) => owner?.GetType().GetField(field, Hidden)?.GetValue(owner);

    private static IEnumerable<object> ReadAll(object? owner, string field) => (Read(owner, field) as IEnumerable)?.Cast<object>() ?? [];
}
