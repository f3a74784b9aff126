using System.Diagnostics;
using Wiber.Client.Files;
using Wiber.Client.Security;

namespace Wiber.Client.Processes;

/// <summary>Finds the daemon: where WIBER_NODE points, else near the running program, else where the console is installed.</summary>
public static class NodeExecutable
{
    /// <summary>Environment variable that names the daemon's executable.</summary>
    public const string PathVariable = "WIBER_NODE";

    /// <summary>
    /// The runtime's guard against native code that is written and run at the same address. It is a tenth of a start, so nodes start
    /// without it unless their starter's environment says otherwise: docs/internals/tuning.md.
    /// </summary>
    private const string WriteXorExecuteVariable = "DOTNET_EnableWriteXorExecute";

    private static readonly ProgramFile Daemon = new("wiber-node", "Wiber.Node");

    /// <summary>Finds the daemon's executable.</summary>
    /// <returns>Its absolute path.</returns>
    /// <exception cref="FileNotFoundException">It is in none of the places.</exception>
    public static string Locate() => Locate(
        Environment.GetEnvironmentVariable(PathVariable), ProgramFile.FindRunning(), ConsoleExecutable.InstallDirectories);

    /// <summary>
    /// How the daemon is started: by itself, or by <c>dotnet</c> if it is the portable one. What unpacked it may have lost its right to
    /// be executed; its owner gets that again.
    /// </summary>
    /// <param name="path">What <see cref="Locate()"/> answered. Further arguments go behind those that are there.</param>
    public static ProcessStartInfo StartOf(string path)
    {
        ProcessStartInfo start = ProgramFile.StartOf(path);
        start.CreateNoWindow = true;

        // The token of whoever starts a node is none of the node's business.
        start.Environment.Remove(ApiToken.Variable);
        start.Environment.Remove(ApiToken.FileVariable);
        start.Environment.TryAdd(WriteXorExecuteVariable, "0");
        return start;
    }

    /// <summary>Copies the daemon, with all that it needs, for a service: no update of its source touches that.</summary>
    /// <param name="path">What <see cref="Locate()"/> answered.</param>
    /// <param name="folder">Where the copy will be; what is there is replaced.</param>
    /// <exception cref="IOException">It cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The folder is closed to this user.</exception>
    public static void CopyTo(string path, string folder)
    {
        ArgumentNullException.ThrowIfNull(folder);
        DaemonFiles.CreateFolder(Path.GetDirectoryName(folder)!);
        string copy = $"{folder}.new";
        Remove(copy);
        DaemonFiles.Copy(path, copy);
        Remove(folder);
        SharedFile.MoveFolder(copy, folder);

        static void Remove(string old)
        {
            if (Directory.Exists(old))
            {
                SharedFile.DeleteFolder(old);
            }
        }
    }

    /// <summary>
    /// For the daemon itself: if it runs from a copy that its starter made, that stays until the answer is disposed of.
    /// </summary>
    public static IDisposable? HoldOwnFiles() => ProgramCopy.HoldOwn();

    internal static string Locate(
        string? environmentPath, IReadOnlyList<string> programDirectories, IReadOnlyList<string> installDirectories)
    {
        if (!string.IsNullOrEmpty(environmentPath))
        {
            return File.Exists(environmentPath)
                ? Path.GetFullPath(environmentPath)
                : throw new FileNotFoundException(
                    $"{PathVariable} names {environmentPath}, which does not exist", environmentPath);
        }

        return Daemon.Find(programDirectories) ?? Daemon.FindBeside(ConsoleExecutable.FindIn(installDirectories))
            ?? throw new FileNotFoundException(
                $"the daemon {Daemon.FileName} was not found in or near {string.Join(" or ", programDirectories)}, nor with a console "
                + $"`wiber` on the PATH; install that (dotnet tool install --global Wiber), or set {PathVariable} to the daemon's path",
                Daemon.FileName);
    }
}

/// <summary>Finds the console <c>wiber</c>: near the running program, else on the path.</summary>
public static class ConsoleExecutable
{
    private static readonly ProgramFile Console = new("wiber", "Wiber.Tui");

    /// <summary>The PATH, and where <c>dotnet tool</c> installs for a user, which editors may not have on theirs.</summary>
    internal static IReadOnlyList<string> InstallDirectories =>
    [
        .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries),
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".dotnet", "tools"),
    ];

    /// <summary>How the console is started; arguments go behind those that are there.</summary>
    /// <exception cref="FileNotFoundException">It is in none of the places.</exception>
    public static ProcessStartInfo CreateStart() => ProgramFile.StartOf(
        Console.Find(ProgramFile.FindRunning())
        ?? FindIn(InstallDirectories)
        ?? throw new FileNotFoundException($"the console {Console.FileName} was not found beside the module or on the PATH", Console.FileName));

    /// <summary>The first console in these folders; null if there is none.</summary>
    internal static string? FindIn(IEnumerable<string> directories) =>
        directories.Select(directory => Path.Combine(directory, Console.FileName)).FirstOrDefault(File.Exists);
}
