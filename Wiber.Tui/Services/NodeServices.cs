using System.ComponentModel;
using System.Diagnostics;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Services;

/// <summary>Makes nodes services of the system: started with it, and again when they fail.</summary>
internal abstract class NodeServices
{
    /// <summary>Those of this system.</summary>
    /// <param name="config">The cluster.</param>
    /// <param name="isForUser">True for services of this user alone.</param>
    /// <exception cref="CommandException">It has none that Wiber knows of.</exception>
    public static NodeServices Of(ClusterConfig config, bool isForUser) =>
        OperatingSystem.IsLinux() ? new SystemdServices(config, isForUser ? SystemdPlace.OfUser() : SystemdPlace.OfSystem())
        : !OperatingSystem.IsWindows() ? throw new CommandException(
            ExitCode.Failed, "services are supported only on Linux with systemd and on Windows; on this system, configure your service "
                + "manager to run `wiber-node --id n1 --config FILE`")
        : isForUser ? throw new CommandException(ExitCode.Usage, "--user is not supported on Windows, which has no per-user services")
        : new WindowsServices(config);

    /// <summary>What the system calls a node's service.</summary>
    public abstract string NameOf(NodeConfig node);

    /// <summary>What <see cref="InstallAsync"/> would write or run.</summary>
    public abstract string Describe(NodeConfig node);

    /// <summary>Says that a service has a daemon of its own.</summary>
    protected static string DescribeCopy(string folder) =>
        $"the service runs a copy of {NodeExecutable.Locate()} in {folder}";

    /// <summary>Makes the service, or makes it anew, and starts it.</summary>
    /// <exception cref="CommandException">It could not be made or started; the message says what to do.</exception>
    public abstract Task InstallAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>Stops the service and removes it. The node's data stays.</summary>
    /// <returns>False if there was none.</returns>
    /// <exception cref="CommandException">It could not be removed; the message says what to do.</exception>
    public abstract Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>The state of a service in the system's own word; null if there is none.</summary>
    public abstract Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken);
}

/// <summary>A program of the system that steers services, run to its end.</summary>
/// <param name="ExitCode">How it ended.</param>
/// <param name="Text">All that it said.</param>
internal sealed record ServiceTool(int ExitCode, string Text)
{
    /// <exception cref="CommandException">There is no such program.</exception>
    public static async Task<ServiceTool> RunAsync(
        string program, IEnumerable<string> arguments, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        try
        {
            using Process process = Process.Start(start)!;
            Task<string> errors = process.StandardError.ReadToEndAsync(cancellationToken);
            string output = await process.StandardOutput.ReadToEndAsync(cancellationToken);
            string text = $"{output}{await errors}".Trim();
            await process.WaitForExitAsync(cancellationToken);
            return new ServiceTool(process.ExitCode, text);
        }
        catch (Win32Exception error)
        {
            throw new CommandException(CommandLine.ExitCode.Failed, $"cannot run {program}: {error.Message}");
        }
    }

    /// <exception cref="CommandException">It failed.</exception>
    public static async Task SucceedAsync(string program, string[] arguments, CancellationToken cancellationToken)
    {
        ServiceTool run = await RunAsync(program, arguments, cancellationToken);
        if (run.ExitCode != 0)
        {
            throw new CommandException(
                CommandLine.ExitCode.Failed, $"{program} {string.Join(' ', arguments)} failed: {run.Text} (exit code {run.ExitCode})");
        }
    }
}
