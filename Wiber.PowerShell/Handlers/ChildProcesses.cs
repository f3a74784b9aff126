using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The processes that one thread starts, on Linux. When a pipeline is stopped there, PowerShell kills a native command but not its
/// descendants. On Windows it kills the whole tree itself.
/// </summary>
internal sealed class ChildProcesses : IDisposable
{
    private const string ListPath = "/proc/thread-self/children";

    /// <summary>Stays open, because it is read for every message. It lists the children of the thread that opened it.</summary>
    private readonly SafeFileHandle _list = File.OpenHandle(ListPath);

    private string[] _earlier = [];

    private ChildProcesses()
    {
    }

    /// <summary>Starts tracking the calling thread. Returns null on systems without /proc.</summary>
    public static ChildProcesses? OfCurrentThread() => OperatingSystem.IsLinux() && File.Exists(ListPath) ? new ChildProcesses() : null;

    /// <summary>Exempts the current children from <see cref="KillNew"/>.</summary>
    public void KeepExisting() => _earlier = Read();

    public void Dispose() => _list.Dispose();

    /// <summary>Kills the process trees that the thread has started since <see cref="KeepExisting"/>. Any thread may call it.</summary>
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
        Span<byte> chunk = stackalloc byte[256];
        string text = "";
        for (int count; (count = RandomAccess.Read(_list, chunk, text.Length)) > 0;)
        {
            text += Encoding.ASCII.GetString(chunk[..count]);
        }

        return text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }
}
