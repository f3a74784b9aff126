using System.Runtime.InteropServices;
using System.Text;

namespace Wiber.Admin.Processes;

/// <summary>
/// Locates the programs of the operating system. For a bare name, Process.Start searches the current directory first, where another
/// user may have put a file.
/// </summary>
internal static class SystemProgram
{
    private const int ExecuteAccess = 1;

    /// <summary>Returns an absolute path, even if the program is missing. An absolute path is returned unchanged.</summary>
    public static string Locate(string name) => Locate(name, Environment.GetEnvironmentVariable("PATH"));

    /// <inheritdoc cref="Locate(string)"/>
    public static string Locate(string name, string? path)
    {
        string system = OperatingSystem.IsWindows() ? Environment.SystemDirectory : "/usr/bin";
        string[] folders = OperatingSystem.IsWindows() ? [system, .. SplitPath(path)] : [.. SplitPath(path), system, "/usr/sbin", "/bin", "/sbin"];
        return folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(IsExecutable) ?? Path.Combine(system, name);
    }

    /// <summary>Returns the directories of a PATH that do not depend on the current directory.</summary>
    public static IEnumerable<string> SplitPath(string? path) =>
        (path ?? "").Split(Path.PathSeparator).Where(folder => Path.IsPathFullyQualified(folder));

    /// <summary>Whether a file exists, and on Unix, whether the current account may execute it.</summary>
    public static bool IsExecutable(string file) =>
        File.Exists(file) && (OperatingSystem.IsWindows() || access(Encoding.UTF8.GetBytes($"{file}\0"), ExecuteAccess) == 0);

    [DllImport("libc")]
    private static extern int access(byte[] path, int mode);
}
