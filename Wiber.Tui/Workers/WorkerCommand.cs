using System.Diagnostics;
using Wiber.Admin.Processes;

namespace Wiber.Tui.Workers;

/// <summary>
/// Resolves a worker's command at each start. The .NET tool, the snap and other packages of PowerShell have the version in their path, so
/// an update removes the PowerShell that installed the worker.
/// </summary>
internal static class WorkerCommand
{
    /// <exception cref="IOException">The worker's PowerShell is inaccessible, or it was removed and no replacement was found.</exception>
    public static ProcessStartInfo Resolve(WorkerDefinition worker, Action<string> log)
    {
        string[] shell = worker.Start[..worker.PowerShellWords];
        if (shell.FirstOrDefault(IsGone) is not { } missing)
        {
            return new ProcessStartInfo(worker.Start[0], worker.Start.Skip(1));
        }

        // Under sudo, the directory of the .NET tools is not on the PATH.
        string[] tools = shell[^1].Split(Path.DirectorySeparatorChar + ProgramFile.ToolStore + Path.DirectorySeparatorChar)[..^1];
        string successor = tools.Take(1).Concat(SystemProgram.SplitPath(worker.Path))
            .Select(folder => Path.Combine(folder, OperatingSystem.IsWindows() ? "pwsh.exe" : "pwsh"))
            .FirstOrDefault(file => File.Exists(file) && !ProgramCheck.IsStorePackage(file))
            ?? throw new IOException(
                $"{Environment.UserName} cannot find {missing}, or a pwsh on the worker's PATH; install PowerShell for all users, and "
                + "install the worker again from it");
        log($"wiber: using {successor}, because {missing} was not found");
        var start = new ProcessStartInfo(successor, worker.Start.Skip(shell.Length));
        if (shell is [var dotnet, _] && File.Exists(dotnet))
        {
            // The tool's shim searches only the default location of .NET.
            start.Environment.TryAdd("DOTNET_ROOT", Path.GetDirectoryName(dotnet));
        }

        return start;
    }

    /// <summary>File.Exists is also false for a file in another user's profile, which is no reason to use a different PowerShell.</summary>
    private static bool IsGone(string file)
    {
        try
        {
            _ = File.GetAttributes(file);
        }
        catch (UnauthorizedAccessException error)
        {
            throw new IOException(
                $"{Environment.UserName} cannot access {file}; install PowerShell for all users, and install the worker again from it", error);
        }
        catch (IOException)
        {
            return true;
        }

        return !File.Exists(file);
    }
}
