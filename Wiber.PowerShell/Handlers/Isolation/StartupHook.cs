using System.Diagnostics;
using System.Runtime.Loader;
using Wiber.PowerShell;
using Wiber.PowerShell.Handlers.Isolation;

/// <summary>
/// The entry point of an isolated process, which .NET calls before pwsh starts its console host. That host and its runspace would take a
/// fifth of an empty attempt's CPU time. The runtime requires this name, outside any namespace.
/// </summary>
internal static class StartupHook
{
    private const string HooksVariable = "DOTNET_STARTUP_HOOKS";
    private const string PipeVariable = "WIBER_ISOLATED_PIPE";

    private static string Location => typeof(StartupHook).Assembly.Location;

    /// <summary>Adds this hook after any others, because it never returns.</summary>
    public static void AddTo(ProcessStartInfo start, string pipeName)
    {
        start.Environment[HooksVariable] =
            start.Environment.TryGetValue(HooksVariable, out string? others) && !string.IsNullOrEmpty(others)
                ? others + Path.PathSeparator + Location
                : Location;
        start.Environment[PipeVariable] = pipeName;
    }

    public static void Initialize()
    {
        // The script's programs must not inherit the hook.
        string pipeName = Environment.GetEnvironmentVariable(PipeVariable)!;
        string others = Environment.GetEnvironmentVariable(HooksVariable)![..^Location.Length].TrimEnd(Path.PathSeparator);
        Environment.SetEnvironmentVariable(PipeVariable, null);
        Environment.SetEnvironmentVariable(HooksVariable, others.Length == 0 ? null : others);
        AssemblyLoadContext.Default.Resolving += (context, name) =>
            name.Name is "Wiber.Protocol" or "Wiber.Platform" or "Wiber.Client" or "Wiber.Admin"
                ? context.LoadFromAssemblyPath(Path.Combine(Path.GetDirectoryName(Location)!, $"{name.Name}.dll"))
                : null;
        TomlynContext.Register();
        IsolatedSession.Run(pipeName);
    }
}
