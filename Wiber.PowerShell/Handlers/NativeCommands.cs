using System.Collections;
using System.Diagnostics;
using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Reflection;
using System.Runtime.ExceptionServices;

namespace Wiber.PowerShell.Handlers;

/// <summary>Finds the programs that a runspace is running, on systems that do not record which thread started a process.</summary>
/// <remarks>
/// All handlers share PowerShell's process, so a job object around that could not tell their programs apart. PowerShell has no API for
/// the list, so it is read by reflection, and is empty if a later version renames a member.
/// </remarks>
internal static class NativeCommands
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    /// <summary>Returns processes that PowerShell owns, and may dispose of at any time.</summary>
    public static Process[] Of(Runspace runspace)
    {
        object? stopper = FindStopper(runspace);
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

    /// <summary>
    /// Runs an action while the script cannot pass its current command, and then stops the script. Stopping it first would kill its
    /// program without notice, and otherwise it would continue after a program that handles SIGTERM and exits with 0.
    /// </summary>
    /// <param name="runspace">The runspace.</param>
    /// <param name="action">Receives false if this version of PowerShell cannot be held. Returns whether to stop the script.</param>
    public static void HoldAndStop(Runspace runspace, Func<bool, bool> action)
    {
        object? stopper = FindStopper(runspace);
        if (Read(stopper, "_syncRoot") is not { } gate || stopper!.GetType().GetMethod("Stop", Hidden, Type.EmptyTypes) is not { } stop)
        {
            action(false);
            return;
        }

        lock (gate)
        {
            // PowerShell checks for a stop only at commands and loops, so the current command must throw when it ends.
            if (ReadAll(stopper, "_stack").FirstOrDefault() is { } current)
            {
                current.GetType().GetField("_firstTerminatingError", Hidden)
                    ?.SetValue(current, ExceptionDispatchInfo.Capture(new PipelineStoppedException()));
            }

            if (action(true))
            {
                stop.Invoke(stopper, null);
            }
        }
    }

    private static object? FindStopper(Runspace runspace) =>
        Read(typeof(Runspace).GetMethod("GetCurrentlyRunningPipeline", Hidden)?.Invoke(runspace, null), "_stopper");

    private static object? Read(object? owner, string field) => owner?.GetType().GetField(field, Hidden)?.GetValue(owner);

    private static IEnumerable<object> ReadAll(object? owner, string field) => (Read(owner, field) as IEnumerable)?.Cast<object>() ?? [];
}
