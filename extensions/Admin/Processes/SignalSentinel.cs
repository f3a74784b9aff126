using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Wiber.Admin.Processes;

/// <summary>Counts the signals that reach the programs of this process, such as a terminal's Ctrl+C. Thread-safe.</summary>
/// <remarks>
/// A signal handler can run after the program has exited, and cannot distinguish a signal to the process group from one to this process
/// alone. An idle <c>cat</c> in the same group has neither problem: after such a signal, it echoes nothing more. Without <c>cat</c>, as
/// on Windows, a handler for Ctrl+C is the fallback.
/// </remarks>
internal sealed class SignalSentinel : IDisposable
{
    /// <summary>How long the fallback waits for a Ctrl+C that a program has received first.</summary>
    private const int HandlerDelayMs = 20;

    private readonly object _gate = new();
    private Process? _cat;
    private PosixSignalRegistration? _fallback;
    private int _count;

    /// <summary>Returns the count before an attempt.</summary>
    public int Mark()
    {
        lock (_gate)
        {
            if (_cat is { HasExited: true })
            {
                CountExit();
            }

            if (_cat is null && _fallback is null && !TryStart())
            {
                _fallback = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => Interlocked.Increment(ref _count));
            }

            return _count;
        }
    }

    public bool WasSignaledSince(int mark)
    {
        if (_fallback is not null)
        {
            Thread.Sleep(HandlerDelayMs);
        }

        lock (_gate)
        {
            if (_cat is not null && !Echoes(_cat))
            {
                CountExit();
            }

            return _count != mark;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _fallback?.Dispose();
            Close();
        }
    }

    private static bool Echoes(Process cat)
    {
        try
        {
            cat.StandardInput.BaseStream.WriteByte((byte)'\n');
            return cat.StandardOutput.BaseStream.ReadByte() >= 0;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private bool TryStart()
    {
        try
        {
            _cat = OperatingSystem.IsWindows() ? null : Process.Start(new ProcessStartInfo("/bin/cat", "-u")
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                StandardInputEncoding = System.Text.Encoding.ASCII,
                WorkingDirectory = "/",
            });
        }
        catch (Win32Exception)
        {
            return false;
        }

        if (_cat is not null && !Echoes(_cat))
        {
            Close();
        }

        return _cat is not null;
    }

    private void CountExit()
    {
        Interlocked.Increment(ref _count);
        Close();
    }

    /// <summary>The end of its input ends <c>cat</c>, even if this process is killed.</summary>
    private void Close()
    {
        _cat?.StandardInput.BaseStream.Dispose();
        _cat?.StandardOutput.Dispose();
        _cat?.Dispose();
        _cat = null;
    }
}
