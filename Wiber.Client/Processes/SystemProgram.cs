namespace Wiber.Client.Processes;

/// <summary>
/// Locates the programs of the operating system. For a bare name, Process.Start searches the current directory first, where another
/// user may have put a file.
/// </summary>
internal static class SystemProgram
{
    /// <summary>Returns an absolute path, even if the program is missing. An absolute path is returned unchanged.</summary>
    public static string Locate(string name) => Locate(name, Environment.GetEnvironmentVariable("PATH"));

    /// <inheritdoc cref="Locate(string)"/>
    public static string Locate(string name, string? path)
    {
        string system = OperatingSystem.IsWindows() ? Environment.SystemDirectory : "/usr/bin";
        string[] folders = OperatingSystem.IsWindows() ? [system, .. SplitPath(path)] : [.. SplitPath(path), system, "/usr/sbin", "/bin", "/sbin"];
        return folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists) ?? Path.Combine(system, name);
    }

    /// <summary>Returns the directories of a PATH that do not depend on the current directory.</summary>
    public static IEnumerable<string> SplitPath(string? path) =>
        (path ?? "").Split(Path.PathSeparator).Where(folder => Path.IsPathFullyQualified(folder));
}
