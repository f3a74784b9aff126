using System.Text.Json;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Platform.Processes;

/// <summary>The operations on a <see cref="NodePidFile"/> that only the node and the operator tools need.</summary>
internal static class NodePidFiles
{
    /// <summary>Creates the pid file's content for the current process.</summary>
    public static NodePidFile OfThisProcess(string node, string cluster)
    {
        int pid = Environment.ProcessId;
        string token = ProcessIdentity.StartToken(pid)
            ?? throw new InvalidOperationException(
                $"cannot create the pid file of node {node}: "
                + $"the operating system did not report the start time of process {pid}");
        return new NodePidFile(pid, token, node, cluster);
    }

    /// <summary>
    /// Writes the file atomically by renaming a temporary file. It is not flushed, because it is meaningless after a power
    /// failure. The caller must hold the <see cref="NodeLock"/>.
    /// </summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static void Write(this NodePidFile process, string dataDirectory)
    {
        string path = NodeFiles.PidFile(dataDirectory);
        string temporary = path + ".new";
        byte[] content = JsonSerializer.SerializeToUtf8Bytes(process, ProcessesJsonContext.Default.NodePidFile);
        try
        {
            File.WriteAllBytes(temporary, content);
            SharedFile.Move(temporary, path, overwrite: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException && File.Exists(path))
        {
            // On a full disk, or on Windows while somebody reads it, what is there can still be written over.
            File.Delete(temporary);
            using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
            file.Write(content);
            file.SetLength(content.Length);
        }
    }

    /// <summary>Deletes the file if it exists.</summary>
    public static void Delete(string dataDirectory) => SharedFile.Delete(NodeFiles.PidFile(dataDirectory));

    /// <summary>Whether a command started the process, instead of a service manager or a terminal.</summary>
    public static bool IsDetached(this NodePidFile process) =>
        ProcessQuery.CommandLineOf(process.Pid)?.Contains("--detached", StringComparison.Ordinal) == true;
}
