namespace Wiber.Client.Security;

/// <summary>
/// Checks the Unix permissions of security-sensitive files. On Windows, they are created with an owner-only ACL.
/// </summary>
internal static class FileRights
{
    private const UnixFileMode OthersRead = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
    private const UnixFileMode OthersWrite = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;

    /// <summary>Throws if a secret file is accessible to all users of the machine.</summary>
    /// <exception cref="SecurityFileException">The file is accessible to all users or does not exist.</exception>
    public static void RequireUnreadByOthers(string path) =>
        Require(path, OthersRead, "the file is accessible to all users of this machine; run: chmod 600");

    /// <summary>Throws if a file is writable by users other than its owner.</summary>
    /// <exception cref="SecurityFileException">The file is writable by other users or does not exist.</exception>
    public static void RequireUnchangedByOthers(string path) =>
        Require(path, OthersWrite, "the file is writable by users other than its owner; run: chmod go-w");

    private static void Require(string path, UnixFileMode forbidden, string advice)
    {
        if (!File.Exists(path))
        {
            throw new SecurityFileException(path, "file not found");
        }

        if (!OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & forbidden) != 0)
        {
            throw new SecurityFileException(path, $"{advice} {path}");
        }
    }
}

/// <summary>
/// The exception that is thrown when a certificate, key or token file is unusable. The message states the file, the problem and
/// the remedy.
/// </summary>
/// <param name="path">The path of the file.</param>
/// <param name="detail">The description of the problem.</param>
/// <param name="innerException">The exception that caused this one, or null.</param>
public sealed class SecurityFileException(string path, string detail, Exception? innerException = null)
    : Exception($"{path}: {detail}", innerException)
{
    /// <summary>Gets the path of the file.</summary>
    public string Path { get; } = path;
}
