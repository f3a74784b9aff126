using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using Wiber.Admin.Processes;

namespace Wiber.Tui.Handlers;

/// <summary>A standard input that pauses at given offsets. When the pipe has been read, its reader is running and can be checked.</summary>
internal sealed class GatedInput(byte[] input, List<int> gates) : IDisposable
{
    private const int PollMs = 10;

    private AnonymousPipeServerStream? _pipe;
    private Process? _holder;
    private Task _writing = Task.CompletedTask;

    /// <summary>Returns the handle from which the program reads. Call it from <see cref="ProgramStarter.Start"/>.</summary>
    public SafeHandle Open()
    {
        _pipe = new AnonymousPipeServerStream(PipeDirection.Out);
        if (OperatingSystem.IsWindows())
        {
            return _pipe.ClientSafePipeHandle;
        }

        try
        {
            // A killed worker closes the pipe before its program ends. A second owner of the write end makes the program wait
            // instead of seeing a truncated input.
            var sleep = new ProcessStartInfo(SystemProgram.Locate("sleep"), $"{int.MaxValue}")
            {
                StandardInputHandle = UnixPipe.Borrow(_pipe.SafePipeHandle),
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            _holder = Process.Start(sleep);
        }
        catch (Win32Exception)
        {
            // Only a minimal container lacks sleep, and its programs end with the worker.
        }

        return UnixPipe.Borrow(_pipe.ClientSafePipeHandle);
    }

    /// <summary>Writes the input. Returns false if the check fails; stop the program then, before disposal ends its input.</summary>
    public async Task<bool> FeedAsync(Task<int> exit, Func<bool> mayContinue, CancellationToken cancellationToken)
    {
        int written = 0;
        foreach (int gate in gates)
        {
            Write(written..gate, WaitUntilRead);
            written = gate;
            await ((Task)Task.WhenAny(_writing, exit)).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!mayContinue() && !cancellationToken.IsCancellationRequested)
            {
                return false;
            }

            // A wrapper that was killed may have left its reader behind, where the check does not find it.
            if (cancellationToken.IsCancellationRequested || (exit.IsCompleted && await exit != 0))
            {
                return true;
            }
        }

        Write(written.., Dispose);
        return true;
    }

    public void Dispose()
    {
        using Process? holder = Interlocked.Exchange(ref _holder, null);
        holder?.Kill();
        holder?.StandardOutput.Dispose();
        holder?.StandardError.Dispose();

        // A pending write fails when the last reader is gone.
        _pipe?.DisposeLocalCopyOfClientHandle();
        _ = _writing.ContinueWith(_ => _pipe?.Dispose(), TaskScheduler.Default);
    }

    private void Write(Range range, Action then) => _writing = _writing.ContinueWith(
        _ =>
        {
            try
            {
                _pipe!.Write(input.AsSpan(range));
                then();
            }
            catch (IOException)
            {
                // A program does not have to read its input.
            }
        },
        CancellationToken.None,
        TaskContinuationOptions.LongRunning,
        TaskScheduler.Default);

    private void WaitUntilRead()
    {
        if (OperatingSystem.IsWindows())
        {
            _pipe!.WaitForPipeDrain();
            return;
        }

        SafeHandle reader = _pipe!.ClientSafePipeHandle;

        // A payload can have thousands of gates, and a running reader empties the pipe at once.
        for (int polls = 0; !reader.IsClosed && UnixPipe.IsReadable(reader); polls++)
        {
            Thread.Sleep(Math.Min(polls, PollMs));
        }
    }
}
