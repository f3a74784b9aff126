using System.Buffers;
using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using System.Text;

namespace Wiber.Admin.Processes;

/// <summary>
/// Reads a program's standard output or error to its end, and closes it. It has its own thread, because a slow reader of the worker's
/// output blocks the receiver, which must not starve the heartbeats.
/// </summary>
internal sealed class OutputPipe
{
    /// <summary>One read empties a pipe of the usual size, so it does not split a line that was written at once.</summary>
    private const int ChunkBytes = 64 * 1024;

    private readonly object _gate = new();
    private readonly SafeHandle? _unixHandle;
    private bool _isClosed;
    private volatile bool _isHandedOver;
    private volatile bool _isReceiving;
    private long _received;
    private long _receivedAtExit;

    /// <param name="source">The pipe. Only its stream and its encoding are used.</param>
    /// <param name="receive">Receives each chunk, both as bytes and as text.</param>
    public OutputPipe(StreamReader source, ChunkHandler receive)
    {
        _unixHandle = OperatingSystem.IsWindows() ? null : ((PipeStream)source.BaseStream).SafePipeHandle;
        Reading = OwnThread.Run(() => Read(source, receive));
    }

    public delegate void ChunkHandler(ReadOnlySpan<byte> bytes, ReadOnlySpan<char> text);

    /// <summary>A child process can keep the pipe open after the program has exited.</summary>
    public Task Reading { get; }

    /// <summary>Whether everything that was written before <see cref="MarkExit"/> has been received.</summary>
    public bool IsDrained
    {
        get
        {
            lock (_gate)
            {
                return _isClosed
                    || ((_unixHandle is null || !UnixPipe.IsReadable(_unixHandle)) && !_isReceiving)
                    || Interlocked.Read(ref _received) - _receivedAtExit > UnixPipe.BytesMaxLinux + ChunkBytes;
            }
        }
    }

    public void MarkExit() => _receivedAtExit = Interlocked.Read(ref _received);

    /// <summary>On Unix, leaves an open pipe to <c>cat</c>, so that SIGPIPE does not kill its writer when this process has exited.</summary>
    /// <param name="isShown">Whether the rest goes to this process's standard output. Otherwise it is discarded.</param>
    public void HandOver(bool isShown)
    {
        lock (_gate)
        {
            if (_isClosed || _unixHandle is not { } handle)
            {
                return;
            }

            // The redirections of sh accept only one digit. A child that inherits standard input changes the terminal's settings.
            using SafeHandle inherited = UnixPipe.CreateInheritable(handle);
            string script = $"trap '' HUP INT TERM; exec /bin/cat -u /dev/fd/{inherited.DangerousGetHandle()}";
            var start = new ProcessStartInfo("/bin/sh", ["-c", $"{script} 2>/dev/null{(isShown ? "" : " >/dev/null")}"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = !isShown,
                RedirectStandardError = true,
                WorkingDirectory = "/",
            };
            try
            {
                Process.Start(start)!.Dispose();
                _isHandedOver = true;
            }
            catch (Win32Exception)
            {
                // Only a minimal container lacks a shell, and its programs end with the worker.
            }
        }
    }

    private void Read(StreamReader source, ChunkHandler receive)
    {
        Decoder decoder = source.CurrentEncoding.GetDecoder();
        byte[] bytes = GC.AllocateUninitializedArray<byte>(ChunkBytes);
        try
        {
            int count;
            do
            {
                // This is set before the read, so that IsDrained cannot miss a chunk that has just left the pipe.
                _isReceiving = _unixHandle is not null && UnixPipe.IsReadable(_unixHandle, Timeout.Infinite);
                count = _isHandedOver ? 0 : source.BaseStream.Read(bytes, 0, ChunkBytes);
                _isReceiving = true;
                char[] text = ArrayPool<char>.Shared.Rent(source.CurrentEncoding.GetMaxCharCount(count));
                int length = decoder.GetChars(bytes.AsSpan(0, count), text, flush: count == 0);
                if (count + length > 0)
                {
                    receive(bytes.AsSpan(0, count), text.AsSpan(0, length));
                }

                ArrayPool<char>.Shared.Return(text);
                Interlocked.Add(ref _received, count);
                _isReceiving = false;
            }
            while (count > 0);
        }
        finally
        {
            lock (_gate)
            {
                _isClosed = true;
                source.Dispose();
            }
        }
    }
}
