using System.Runtime.InteropServices;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Workers;

/// <summary>Checks a service's program in advance. Otherwise the service would look healthy until its first job.</summary>
internal static partial class ProgramCheck
{
    private const int ExecuteAccess = 1;

    /// <exception cref="CommandException">The current account cannot execute the program.</exception>
    public static void Require(string program)
    {
        string[] path = Path.GetFileName(program) == program ? (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator) : [];
        if (!path.Prepend(Environment.CurrentDirectory).Select(folder => Path.Combine(folder, program)).Any(IsExecutable))
        {
            throw new CommandException(
                ExitCode.Usage, $"{program} is not a file that {Environment.UserName} can execute, in the current directory or on the PATH");
        }
    }

    private static bool IsExecutable(string path) => OperatingSystem.IsWindows()
        ? File.Exists(path) || File.Exists($"{path}.exe")
        : File.Exists(path) && Access(path, ExecuteAccess) == 0;

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);
}
