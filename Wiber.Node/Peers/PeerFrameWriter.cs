using System.Threading.Channels;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Peers;

/// <summary>
/// Writes what is queued for a peer to one connection, several messages at a time. It does so on the thread that asks for it for as
/// long as the connection takes everything at once: to wake another one would take longer. A write has no timeout, because a
/// slow link is not a dead one: <see cref="PeerLink"/> cancels it when the peer stops receiving.
/// </summary>
internal sealed class PeerFrameWriter : IDisposable
{
    private const int GatherBytes = 128 * 1024;

    private readonly WorkTurn _turn = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _buffer = new byte[GatherBytes];
    private readonly ChannelReader<RaftMessage> _queue;
    private readonly Stream _stream;
    private readonly PeerHello _hello;
    private readonly Func<ushort> _version;
    private readonly PeerTraffic _traffic;
    private readonly CancellationToken _cancellation;
    private readonly CancellationTokenRegistration _cancelled;

    private volatile RaftMessage? _ping;
    private int _gathered;

    public PeerFrameWriter(
        ChannelReader<RaftMessage> queue,
        Stream stream,
        PeerHello hello,
        Func<ushort> version,
        PeerTraffic traffic,
        CancellationToken cancellationToken)
    {
        _queue = queue;
        _stream = stream;
        _hello = hello;
        _version = version;
        _traffic = traffic;
        _cancellation = cancellationToken;
        _cancelled = cancellationToken.Register(() => _ended.TrySetCanceled(cancellationToken));
    }

    /// <summary>Ends when the connection is broken, with the reason, or when it is given up.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Writes what is queued.</summary>
    public void Flush()
    {
        if (_turn.Ask())
        {
            _ = WriteQueuedAsync();
        }
    }

    /// <summary>Writes a ping. It replaces an earlier one that still waits for the connection.</summary>
    public void Ping(bool isReceiving)
    {
        _ping = PeerPing.Create(isReceiving);
        Flush();
    }

    public void Dispose() => _cancelled.Dispose();

    private async Task WriteQueuedAsync()
    {
        try
        {
            do
            {
                _turn.Begin();
                if (_ping is not null && Interlocked.Exchange(ref _ping, null) is { } ping && !_traffic.Isolation.DropsTo(_hello.To))
                {
                    await AddAsync(ping);
                }

                while (!_ended.Task.IsCompleted && _queue.TryRead(out RaftMessage? message))
                {
                    if (_traffic.MaySend(_hello.To, message))
                    {
                        await AddAsync(message);
                    }
                }

                await WriteGatheredAsync();
                await _stream.FlushAsync(_cancellation);
            }
            while (!_turn.TryEnd());
        }
#pragma warning disable CA1031 // Whatever it was ends the connection, whose keeper knows what to do; the turn is never free again.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            _ended.TrySetException(exception);
        }
    }

    private async ValueTask AddAsync(RaftMessage message)
    {
        if (_gathered + PeerFrame.HeaderBytes > _buffer.Length)
        {
            await WriteGatheredAsync();
        }

        PeerFrame.WriteHeader(_buffer.AsSpan(_gathered), message, _hello.Group, PeerFrame.PayloadBytes(message), _version());
        _gathered += PeerFrame.HeaderBytes;
        foreach (ReadOnlyMemory<byte> part in PeerFrame.PayloadParts(message))
        {
            if (_gathered + part.Length > _buffer.Length)
            {
                await WriteGatheredAsync();
            }

            if (part.Length > _buffer.Length)
            {
                await _stream.WriteAsync(part, _cancellation);
            }
            else
            {
                part.CopyTo(_buffer.AsMemory(_gathered));
                _gathered += part.Length;
            }
        }
    }

    private ValueTask WriteGatheredAsync()
    {
        int bytes = _gathered;
        _gathered = 0;
        return bytes > 0 ? _stream.WriteAsync(_buffer.AsMemory(0, bytes), _cancellation) : ValueTask.CompletedTask;
    }
}
