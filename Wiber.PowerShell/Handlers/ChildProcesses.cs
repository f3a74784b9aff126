using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Management.Automation.Runspaces;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The processes that a runspace starts; create it on the runspace's thread. When a pipeline is stopped, PowerShell kills a native command
/// but not its descendants. Linux lists all children of a thread. Elsewhere, only the <see cref="NativeCommands"/> are known.
/// </summary>
internal sealed class ChildProcesses(Runspace runspace) : IDisposable
{
    private const string ListPath = "/proc/thread-self/children";

    /// <summary>Stays open, because it is read for every message. It lists the children of the thread that opened it.</summary>
    private readonly SafeFileHandle? _list = OperatingSystem.IsLinux() && File.Exists(ListPath) ? File.OpenHandle(ListPath) : null;

    private string[] _earlier = [];

    /// <summary>Exempts the current children from <see cref="KillNew"/>.</summary>
    public void KeepExisting() => _earlier = Read();

    public void Dispose() => _list?.Dispose();

    /// <summary>Kills the process trees that the thread has started since <see cref="KeepExisting"/>. Any thread may call it.</summary>
    public void KillNew()
    {
        foreach (string pid in Read().Except(_earlier))
        {
            KillTree(() => int.Parse(pid, CultureInfo.InvariantCulture));
        }

        foreach (Process command in _list is null ? NativeCommands.Of(runspace) : [])
        {
            KillTree(() => command.HasExited ? null : command.Id);
        }
    }

    private static void KillTree(Func<int?> findId)
    {
        try
        {
            using Process? process = findId() is { } id ? Process.GetProcessById(id) : null;
            process?.Kill(entireProcessTree: true);
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException or Win32Exception or AggregateException)
        {
            // The process has exited, or runs as another user.
        }
    }

    private string[] Read()
    {
        Span<byte> chunk = stackalloc byte[256];
        string text = "";
        for (int count; _list is not null && (count = RandomAccess.Read(_list, chunk, text.Length)) > 0;)
        {
            text += Encoding.ASCII.GetString(chunk[..count]);
        }

        return text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }
}
