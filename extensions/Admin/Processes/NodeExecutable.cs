using System.Diagnostics;
using Wiber.Client.Security;

namespace Wiber.Admin.Processes;

/// <summary>
/// Locates the node executable: at the path in WIBER_NODE, otherwise near the running program, otherwise next to the installed
/// CLI.
/// </summary>
internal static class NodeExecutable
{
    /// <summary>The environment variable that specifies the path of the node executable.</summary>
    public const string PathVariable = "WIBER_NODE";

    /// <summary>
    /// The runtime's guard against native code that is written and run at the same address. It is a tenth of a start, so nodes start
    /// without it unless their starter's environment says otherwise: docs/internals/tuning.md.
    /// </summary>
    private const string WriteXorExecuteVariable = "DOTNET_EnableWriteXorExecute";

    private static readonly ProgramFile Daemon = new("wiber-node", "Wiber.Node");

    /// <summary>Locates the node executable.</summary>
    /// <returns>The absolute path.</returns>
    /// <exception cref="FileNotFoundException">The executable was not found in any location.</exception>
    public static string Locate() => Locate(
        Environment.GetEnvironmentVariable(PathVariable), ProgramFile.FindRunning(), ConsoleExecutable.InstallDirectories);

    /// <summary>
    /// Creates the start information for the node executable, which runs directly or, for the portable build, through
    /// <c>dotnet</c>. Restores the execute permission if unpacking dropped it.
    /// </summary>
    /// <param name="path">The result of <see cref="Locate()"/>. Append further arguments after the existing ones.</param>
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

    internal static string Locate(
        string? environmentPath, IReadOnlyList<string> programDirectories, IReadOnlyList<string> installDirectories)
    {
        if (!string.IsNullOrEmpty(environmentPath))
        {
            return File.Exists(environmentPath)
                ? Path.GetFullPath(environmentPath)
                : throw new FileNotFoundException(
                    $"{PathVariable} is set to {environmentPath}, which does not exist; "
                    + "set this environment variable to the path of wiber-node, or unset it", environmentPath);
        }

        return Daemon.Find(programDirectories) ?? Daemon.FindBeside(ConsoleExecutable.FindIn(installDirectories))
            ?? throw new FileNotFoundException(
                $"the node executable {Daemon.FileName} was not found in or near {string.Join(" or ", programDirectories)}, or "
                    + "next to a `wiber` CLI on the PATH; install the CLI (see docs/guides/installation.md), or set "
                    + $"{PathVariable} to the path of the executable",
                Daemon.FileName);
    }
}

/// <summary>Locates the <c>wiber</c> CLI: near the running program, otherwise on the PATH.</summary>
internal static class ConsoleExecutable
{
    private static readonly ProgramFile Console = new("wiber", "Wiber.Tui");

    /// <summary>The PATH, and where <c>dotnet tool</c> installs for a user, which editors may not have on theirs.</summary>
    internal static IReadOnlyList<string> InstallDirectories =>
    [
        .. SystemProgram.SplitPath(Environment.GetEnvironmentVariable("PATH")),
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".dotnet", "tools"),
    ];

    /// <summary>Creates the start information for the CLI. Append further arguments after the existing ones.</summary>
    /// <exception cref="FileNotFoundException">The CLI was not found in any location.</exception>
    public static ProcessStartInfo CreateStart() =>
        ProgramFile.StartOf(Console.Find(ProgramFile.FindRunning()) ?? FindIn(InstallDirectories) ?? throw NotFound());

    /// <summary>Returns the executable itself, instead of a link to it.</summary>
    /// <exception cref="FileNotFoundException">The CLI was not found in any location.</exception>
    internal static string Locate() =>
        Console.Find(ProgramFile.FindRunning()) ?? Console.FindBeside(FindIn(InstallDirectories)) ?? throw NotFound();

    /// <summary>The first console in these folders; null if there is none.</summary>
    internal static string? FindIn(IEnumerable<string> directories) =>
        directories.Select(directory => Path.Combine(directory, Console.FileName)).FirstOrDefault(File.Exists);

    private static FileNotFoundException NotFound() => new(
        $"the CLI {Console.FileName} was not found next to the module or on the PATH; to install it, see docs/guides/installation.md",
        Console.FileName);
}
