using System.Collections.Concurrent;
using System.ComponentModel;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Waits until something comes on a connection. The runtime can do that, too, but never ends it: from then on all that comes wakes its
/// event loop and threads of its pool, also where another thread reads it. On Linux this asks the system itself, which
/// tells once.
/// </summary>
internal sealed class QuietSocket(Socket socket) : IDisposable
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _coming;
    private long _id;
    private bool _isClosed;

    /// <summary>Returns when something has come, or the connection has ended.</summary>
    /// <exception cref="SocketException">The connection has ended.</exception>
    /// <exception cref="ObjectDisposedException">The same.</exception>
    public Task WaitAsync()
    {
        if (!OperatingSystem.IsLinux())
        {
            return socket.ReceiveAsync(Memory<byte>.Empty, SocketFlags.None).AsTask();
        }

        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            _coming = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _id = SocketEvents.Ask(socket.SafeHandle, _id, this);
            return _coming.Task;
        }
    }

    /// <summary>Something has come.</summary>
    public void End()
    {
        lock (_gate)
        {
            _coming?.TrySetResult();
        }
    }

    /// <summary>The connection is closed, of which the system does not tell: whoever waits goes on.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            _coming?.TrySetResult();
            if (OperatingSystem.IsLinux())
            {
                SocketEvents.Forget(_id);
            }
        }
    }
}

/// <summary>The thread that hears from the system on which connections something has come, see epoll(7).</summary>
[SupportedOSPlatform("linux")]
internal static partial class SocketEvents
{
    private const int EventsMax = 256;

    private const int CloseOnExec = 0x80000;
    private const int Add = 1;
    private const int Change = 3;
    private const uint Input = 0x1;
    private const uint PeerClosed = 0x2000;
    private const uint Once = 1u << 30;

    /// <summary>An event is a u32 of what happened and a u64 of ours, which lie without a gap on x86.</summary>
    private static readonly int NumberAt = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 4 : 8;

    private static readonly ConcurrentDictionary<long, QuietSocket> Asking = new();
    private static readonly SafeFileHandle Queue = Open();
    private static long s_lastId;

    /// <summary>Has the next thing that comes on a connection told, once.</summary>
    /// <param name="socket">The connection.</param>
    /// <param name="id">What this gave when it was asked for this connection before; 0 if it was not.</param>
    /// <param name="asking">Who is told.</param>
    /// <returns>The connection's id here.</returns>
    public static long Ask(SafeSocketHandle socket, long id, QuietSocket asking)
    {
        bool isNew = id == 0;
        if (isNew)
        {
            id = Interlocked.Increment(ref s_lastId);
            Asking[id] = asking;
        }

        Span<byte> wanted = stackalloc byte[NumberAt + sizeof(long)];
        MemoryMarshal.Write(wanted, Input | PeerClosed | Once);
        MemoryMarshal.Write(wanted[NumberAt..], id);
        try
        {
            return Control(Queue, isNew ? Add : Change, socket, wanted) == 0 ? id : throw new Win32Exception();
        }
        catch
        {
            // The caller never receives a new id, so it cannot remove the entry. A closed handle throws before the system call.
            Forget(id);
            throw;
        }
    }

    /// <summary>The connection is closed.</summary>
    public static void Forget(long id) => Asking.TryRemove(id, out _);

    private static SafeFileHandle Open()
    {
        SafeFileHandle queue = Create(CloseOnExec);
        if (queue.IsInvalid)
        {
            throw new Win32Exception();
        }

        new Thread(Listen) { IsBackground = true, Name = "quiet clients" }.Start();
        return queue;
    }

    private static void Listen()
    {
        int eventBytes = NumberAt + sizeof(long);
        byte[] events = new byte[EventsMax * eventBytes];
        while (true)
        {
            int count = Wait(Queue, events, EventsMax, Timeout.Infinite);
            for (int i = 0; i < count; i++)
            {
                if (Asking.TryGetValue(MemoryMarshal.Read<long>(events.AsSpan((i * eventBytes) + NumberAt)), out QuietSocket? asking))
                {
                    asking.End();
                }
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial SafeFileHandle Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle queue, int operation, SafeSocketHandle socket, Span<byte> wanted);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int Wait(SafeFileHandle queue, Span<byte> events, int eventsMax, int timeoutMs);
}
