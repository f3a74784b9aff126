using System.Collections.Concurrent;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Protocol.Text;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Handlers;

/// <summary>The worker's standard output and error, which its programs and its log share. Thread-safe.</summary>
internal sealed class WorkerStreams(CommandStreams streams) : IDisposable
{
    private readonly Lock _outputGate = new();
    private readonly ConcurrentDictionary<OutputPipe, bool> _open = new();
    private volatile bool _hasOutputFailed;
    private volatile bool _isErrorLineOpen;

    /// <summary>A program has a hidden console of its own, and the worker's console takes text rather than bytes.</summary>
    private bool IsWindowsConsole => OperatingSystem.IsWindows() && streams.IsOutputTerminal;

    /// <summary>
    /// Whether a program's standard output passes through the worker. After a failed write, programs inherit the stream instead, because
    /// only they know whether their output matters.
    /// </summary>
    public bool RelaysOutput(Message message) => IsWindowsConsole || (message.Job is not null && !_hasOutputFailed);

    /// <summary>Returns null, or the reason why the write failed.</summary>
    public string? WriteOutput(ReadOnlySpan<byte> bytes, ReadOnlySpan<char> text)
    {
        try
        {
            lock (_outputGate)
            {
                if (IsWindowsConsole)
                {
                    Write(streams.Output, text);
                }
                else
                {
                    streams.BinaryOutput.Write(bytes);
                }
            }

            return null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _hasOutputFailed = true;
            return error.Message;
        }
    }

    public void WriteError(ReadOnlySpan<char> text)
    {
        try
        {
            Write(streams.Error, text);
            _isErrorLineOpen = text is not [.., '\n'];
        }
        catch (Exception error) when (error is IOException or ObjectDisposedException)
        {
            // The worker's standard error has no reader. The job's last error still gets the text.
        }
    }

    /// <summary>Writes a line with the time, unless the log of a service adds that.</summary>
    public void Log(string line) => WriteError(
        $"{(_isErrorLineOpen ? streams.Error.NewLine : "")}wiber: {(ServiceLink.IsOpen ? "" : $"{DateTime.UtcNow:u} ")}"
        + TerminalText.Escape(line) + streams.Error.NewLine);

    /// <summary>Remembers a pipe until it ends, because a background process may hold it when the worker exits.</summary>
    public OutputPipe Track(OutputPipe pipe, bool isShown)
    {
        _open[pipe] = isShown && !streams.IsOutputClosed;
        _ = pipe.Reading.ContinueWith(ended => _open.TryRemove(pipe, out _), TaskScheduler.Default);
        return pipe;
    }

    public void Dispose()
    {
        foreach ((OutputPipe pipe, bool isShown) in _open)
        {
            pipe.HandOver(isShown);
        }
    }

    private static void Write(TextWriter writer, ReadOnlySpan<char> text)
    {
        TerminalWriter.Bypass(writer).Write(text);
        writer.Flush();
    }
}
