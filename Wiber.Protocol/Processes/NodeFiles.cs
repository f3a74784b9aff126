using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Protocol.Files;

namespace Wiber.Protocol.Processes;

/// <summary>Provides the paths of the files in a node's data directory that other programs use.</summary>
internal static class NodeFiles
{
    /// <summary>
    /// Followed by a log index, it names the empty file with which an operator accepts the loss of all later entries. A node that
    /// waits with that index deletes the file.
    /// </summary>
    internal const string AcceptedLossPrefix = "accept-loss-";

    /// <summary>Followed by a log index, it names the file that lists a node's offsets which conflict with the leader's log.</summary>
    internal const string ConflictPrefix = "conflict-";

    /// <summary>The empty file with which an operator requests a new cluster. The node deletes it once it knows a cluster.</summary>
    internal const string NewCluster = "new-cluster";

    /// <summary>Returns the path of the pid file. See <see cref="NodePidFile"/>.</summary>
    public static string PidFile(string dataDirectory) => Path.Combine(dataDirectory, "node.pid");

    /// <summary>Returns the path of the lock file. See <see cref="NodeLock"/>.</summary>
    public static string LockFile(string dataDirectory) => Path.Combine(dataDirectory, "node.lock");

    /// <summary>
    /// Returns the path of the file that identifies the directory's node. If it exists, the directory contains node data.
    /// </summary>
    public static string Identity(string dataDirectory) => Path.Combine(dataDirectory, "identity");

    /// <summary>
    /// The number of a data directory, as <see cref="ClusterMember.Disk"/> shows it; null if it has none, or this user may
    /// not know it.
    /// </summary>
    internal static string? FindDisk(string dataDirectory)
    {
        const string Key = "disk=";
        try
        {
            return SharedFile.ReadAllText(Identity(dataDirectory)).Split('\n')
                .FirstOrDefault(line => line.StartsWith(Key, StringComparison.Ordinal))?[Key.Length..];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns the path of the node's console log.</summary>
    public static string ConsoleLog(string dataDirectory) => Path.Combine(dataDirectory, "logs", "console.log");

    /// <summary>Returns the path of the runtime's crash output for a detached node.</summary>
    public static string CrashLog(string dataDirectory) => Path.Combine(dataDirectory, "logs", "crash.log");
}

/// <summary>
/// Represents the exclusive lock on <c>node.lock</c> that allows only one process per data directory. The operating system
/// releases it when the process exits for any reason; the file remains.
/// </summary>
internal sealed class NodeLock : IDisposable
{
    /// <summary>ERROR_SHARING_VIOLATION, or EWOULDBLOCK.</summary>
    private static readonly int HeldError = OperatingSystem.IsWindows() ? unchecked((int)0x80070020) : OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>ERROR_WRITE_PROTECT, or EROFS.</summary>
    private static readonly int ReadOnlyError = OperatingSystem.IsWindows() ? unchecked((int)0x80070013) : 30;

    private readonly FileStream _file;

    private NodeLock(FileStream file) => _file = file;

    /// <summary>Tries to acquire the lock. The directory must exist.</summary>
    /// <returns>The lock, or null if another process holds it.</returns>
    /// <exception cref="DirectoryNotFoundException">The directory does not exist.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to write the file.</exception>
    /// <exception cref="IOException">The disk is full, read-only or failing.</exception>
    public static NodeLock? TryAcquire(string dataDirectory)
    {
        try
        {
            return new NodeLock(new FileStream(
                NodeFiles.LockFile(dataDirectory), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
        }
        catch (IOException error) when (error.HResult == HeldError)
        {
            return null;
        }
        catch (IOException error) when (error.HResult == ReadOnlyError)
        {
            throw new IOException(
                $"the data folder {dataDirectory} is on a read-only file system; check the disk, and mount it for writing", error.HResult);
        }
    }

    /// <summary>Whether a process holds the lock of a directory; true also where that cannot be found out.</summary>
    internal static bool IsHeld(string dataDirectory)
    {
        try
        {
            using NodeLock? taken = TryAcquire(dataDirectory);
            return taken is null;
        }
        catch (Exception error)
            when (error is UnauthorizedAccessException || (error.GetType() == typeof(IOException) && !DiskErrors.IsFull(error.HResult)))
        {
            return true;
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _file.Dispose();
}

/// <summary>
/// Represents <c>node.pid</c> in a data directory, which identifies the node's process. The file survives a kill or a reboot,
/// so it is valid only while <see cref="IsCurrent"/> returns true.
/// </summary>
/// <param name="Pid">The process ID.</param>
/// <param name="StartToken">The <see cref="ProcessIdentity.StartToken"/> of the process.</param>
/// <param name="Node">The node ID.</param>
/// <param name="Cluster">The cluster name.</param>
internal sealed record NodePidFile(int Pid, string StartToken, string Node, string Cluster)
{
    // Twice the longest path of Linux, and what stands around it.
    private const int SizeBytesMax = 16 * 1024;

    /// <summary>Gets the data directory that the file was written to.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Gets the base address that the node listens on, or null before it listens.</summary>
    public string? Url { get; init; }

    /// <summary>The version of the program, or null from release 0.3.0 or earlier.</summary>
    [JsonInclude]
    internal string? Version { get; init; }

    internal bool IsSuspended() => ProcessQuery.IsSuspended(Pid);

    /// <summary>Determines whether the process that wrote the file is still running.</summary>
    public bool IsCurrent() => ProcessIdentity.IsAlive(Pid, StartToken);

    /// <summary>
    /// Reads the pid file if a node is running from this directory, and otherwise returns null. The pid file in a copy of a
    /// running node's directory is ignored.
    /// </summary>
    /// <exception cref="IOException">The file exists but cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static NodePidFile? TryReadCurrent(string dataDirectory) =>
        TryRead(dataDirectory)?.WithLocalBootId(dataDirectory) is { } file && file.IsCurrent()
        && (file.DataDirectory is null || file.DataDirectory == dataDirectory || NodeLock.IsHeld(dataDirectory))
            ? file
            : null;

    /// <summary>The same; null also where this user may not know.</summary>
    internal static NodePidFile? FindCurrent(string dataDirectory)
    {
        try
        {
            return TryReadCurrent(dataDirectory);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Reads the pid file, or returns null if it is missing or invalid.</summary>
    /// <exception cref="IOException">The file exists but cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static NodePidFile? TryRead(string dataDirectory)
    {
        try
        {
            using var file = SharedFile.OpenRead(NodeFiles.PidFile(dataDirectory));
            NodePidFile? read = file.Length > SizeBytesMax
                ? null
                : JsonSerializer.Deserialize(file, ProcessesJsonContext.Default.NodePidFile);
            return read is { Pid: > 0, StartToken: not null } ? read : null;
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// In a system container, a sandboxed service sees the kernel's boot ID, and other processes see the container's. The process ID,
    /// its start time and the held lock then identify the node.
    /// </summary>
    private NodePidFile WithLocalBootId(string dataDirectory) =>
        OperatingSystem.IsLinux() && ProcessIdentity.StartToken(Pid) is { } local && local != StartToken
        && StartToken.EndsWith(local[local.LastIndexOf(':')..], StringComparison.Ordinal) && NodeLock.IsHeld(dataDirectory)
            ? this with { StartToken = local }
            : this;
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(NodePidFile))]
internal sealed partial class ProcessesJsonContext : JsonSerializerContext;
