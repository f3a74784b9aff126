using System.Diagnostics;
using System.Globalization;
using System.Management.Automation.Runspaces;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Wiber.Admin.Processes;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The processes that a runspace starts; create it on the runspace's thread. When a pipeline is stopped, PowerShell kills a native command
/// but not its descendants. Linux lists all children of a thread. Elsewhere, they are known from <see cref="EngineInternals"/> and
/// <see cref="StartProcessProxy"/>.
/// </summary>
internal sealed class ChildProcesses : IDisposable
{
    private const string ListPath = "/proc/thread-self/children";

    /// <summary>
    /// How soon a native command enters its job object, or is known to the <see cref="KillSentinel"/>. PowerShell raises no event
    /// when it starts one.
    /// </summary>
    private const int WatchMs = 50;

    [ThreadStatic]
    private static ChildProcesses? _ofThread;

    /// <summary>Stays open, because it is read for every message. It lists the children of the thread that opened it.</summary>
    private readonly SafeFileHandle? _list = AreListed ? File.OpenHandle(ListPath) : null;

    private readonly object _gate = new();
    private readonly ProcessTree _tree = new();
    private readonly Runspace _runspace;
    private readonly Timer? _watch;
    private string[] _earlier = [];
    private bool _isAttemptRunning;

    public ChildProcesses(Runspace runspace)
    {
        (_runspace, _ofThread) = (runspace, this);
        _watch = OperatingSystem.IsWindows() ? new Timer(_ => AddNativeCommands())
            : AreListed && !IsGuarded ? new Timer(_ => GuardNew())
            : null;
    }

    /// <summary>Whether the system lists the children of a thread.</summary>
    public static bool AreListed { get; } = OperatingSystem.IsLinux() && File.Exists(ListPath);

    /// <summary>Whether the sentinel of a worker already covers this process and its descendants, so that no timer is needed.</summary>
    public static bool IsGuarded { get; set; }

    /// <summary>Adds a process to the attempt that the calling thread runs.</summary>
    public static void Track(Process process) => _ofThread?.Add(process);

    /// <summary>Exempts the current children from <see cref="StopNew"/>.</summary>
    public void KeepExisting()
    {
        lock (_gate)
        {
            (_earlier, _isAttemptRunning) = (Read(), true);
        }

        _watch?.Change(WatchMs, WatchMs);
    }

    /// <summary>Ends an attempt. The processes that it leaves running then survive this process.</summary>
    public void Release()
    {
        StopWatching();
        lock (_gate)
        {
            _isAttemptRunning = false;
            _tree.Release();
        }
    }

    public void Dispose()
    {
        _watch?.Dispose();
        _list?.Dispose();
    }

    /// <summary>Stops the process trees that the thread has started since <see cref="KeepExisting"/>. Call it on another thread.</summary>
    /// <param name="notice">The time between SIGTERM and the kill.</param>
    /// <param name="findOthers">Returns further processes of the attempt, or null.</param>
    public void StopNew(Func<TimeSpan> notice, Func<int[]>? findOthers) => EngineInternals.HoldAndStop(_runspace, () =>
    {
        // Each tick would block a pool thread while the script is held.
        StopWatching();
        AddNativeCommands();
        int[] children;
        lock (_gate)
        {
            // This also keeps a last tick away from the tree.
            (children, _isAttemptRunning) = (GuardNew(), false);
        }

        bool wasRunning = _tree.Stop([.. children, .. findOthers?.Invoke() ?? []], notice);

        // A stuck script may never end its attempt.
        Release();
        return wasRunning;
    });

    private void StopWatching() => _watch?.Change(Timeout.Infinite, Timeout.Infinite);

    /// <summary>Returns the listed children of the attempt, and reports them to the sentinel.</summary>
    private int[] GuardNew()
    {
        lock (_gate)
        {
            if (!_isAttemptRunning)
            {
                return [];
            }

            int[] children = [.. Read().Except(_earlier).Select(pid => int.Parse(pid, CultureInfo.InvariantCulture))];
            _tree.Guard(children);
            return children;
        }
    }

    private void AddNativeCommands() => Array.ForEach(EngineInternals.FindPrograms(_runspace), Add);

    private void Add(Process process)
    {
        lock (_gate)
        {
            try
            {
                if (_isAttemptRunning && !process.HasExited)
                {
                    _tree.Add(process.Id);
                }
            }
            catch (SystemException)
            {
                // The process is elevated, or PowerShell is still starting it or has disposed of it.
            }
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
