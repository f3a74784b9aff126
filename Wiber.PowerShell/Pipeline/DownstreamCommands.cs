using System.Management.Automation;
using System.Reflection;

namespace Wiber.PowerShell.Pipeline;

/// <summary>Inspects the commands that receive a cmdlet's output. PowerShell has no public API for this.</summary>
internal static class DownstreamCommands
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// Whether the output reaches ForEach-Object -Parallel, also through the function or script that calls the cmdlet. False on an engine
    /// with other internals.
    /// </summary>
    public static bool RunInParallel(ICommandRuntime runtime) => FindParallel(runtime) is not null;

    /// <summary>Returns the ForEach-Object -Parallel command that the output reaches, or null.</summary>
    public static object? FindParallel(ICommandRuntime runtime) =>
        All(runtime).FirstOrDefault(command => command?.GetType().Name == "ForEachObjectCommand" && Read(command, "Parallel") is not null);

    /// <summary>Returns the commands that the output reaches, in order.</summary>
    public static IEnumerable<object?> All(ICommandRuntime runtime)
    {
        for (object? processor = Next(runtime); processor is not null; processor = Next(Read(processor, "CommandRuntime")))
        {
            yield return Read(processor, "Command");
        }
    }

    private static object? Next(object? runtime) => Read(Read(runtime, "OutputPipe"), "DownstreamCmdlet");

    public static object? Read(object? target, string property) =>
        target?.GetType().GetProperty(property, Members)?.GetValue(target);
}
