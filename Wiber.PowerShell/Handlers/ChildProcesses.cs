using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The processes that one thread starts, on Linux. When a pipeline is stopped there, PowerShell kills a native command but not its
/// descendants. On Windows it kills the whole tree itself.
/// </summary>
internal sealed class ChildProcesses
{
    private readonly string _path;
    private readonly string[] _earlier;

    private ChildProcesses(string path)
    {
        _path = path;
        _earlier = Read();
    }

    /// <summary>Starts tracking the calling thread. Returns null on systems without /proc.</summary>
    public static ChildProcesses? OfCurrentThread() =>
        OperatingSystem.IsLinux() && new DirectoryInfo("/proc/thread-self").LinkTarget is { } thread
            ? new ChildProcesses($"/proc/{thread}/children")
            : null;

    /// <summary>Kills the process trees that the thread has started since tracking began. Any thread may call it.</summary>
    public void KillNew()
    {
        foreach (string pid in Read().Except(_earlier))
        {
            try
            {
                using var process = Process.GetProcessById(int.Parse(pid, CultureInfo.InvariantCulture));
                process.Kill(entireProcessTree: true);
            }
            catch (Exception error) when (error is ArgumentException or InvalidOperationException or Win32Exception or AggregateException)
            {
                // The process has exited, or runs as another user.
            }
        }
    }

    private string[] Read()
    {
        try
        {
            return File.Exists(_path) ? File.ReadAllText(_path).Split(' ', StringSplitOptions.RemoveEmptyEntries) : [];
        }
        catch (IOException)
        {
            // The thread has exited.
            return [];
        }
    }
}
