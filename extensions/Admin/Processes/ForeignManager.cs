using System.Runtime.Versioning;
using Wiber.Platform.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Processes;

/// <summary>Detects nodes that another account or a custom systemd unit runs. They have no install record.</summary>
[SupportedOSPlatform("linux")]
internal static class ForeignManager
{
    /// <summary>Returns why the caller must not start a process for the node in this directory, or null.</summary>
    public static string? FindConflict(string folder) =>
        FindOtherOwner(folder) is { } owner
            ? $"its data belongs to user ID {owner}, which could not use the files that root creates; use the node's service "
                + $"manager, run the command as that user, or change the owner of {folder}"
        : NodePidFile.FindCurrent(folder) is { } process && IsSystemdService(process.Pid)
            ? $"systemd manages it; restart the unit that `systemctl status {process.Pid}` shows"
        : null;

    private static uint? FindOtherOwner(string folder)
    {
        if (!Environment.IsPrivilegedProcess || UnixFiles.FindOwner(NodeFiles.Identity(folder)) is not (> 0 and var owner))
        {
            return null;
        }

        // Some file systems give root's files to another user, such as NFS and the Windows drives of WSL.
        try
        {
            string path = Path.Combine(folder, Path.GetRandomFileName());
            using var probe = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, 1, FileOptions.DeleteOnClose);
            return UnixFiles.FindOwner(path) == owner ? null : owner;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return owner;
        }
    }

    /// <summary>Unlike systemd's other variables, this one distinguishes a unit's process from its descendants.</summary>
    private static bool IsSystemdService(int pid)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/environ").Contains($"SYSTEMD_EXEC_PID={pid}\0", StringComparison.Ordinal);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
