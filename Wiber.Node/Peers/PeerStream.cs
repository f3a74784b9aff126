using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>Reads the frames of an accepted stream.</summary>
/// <param name="hello">The headers of its request.</param>
/// <param name="input">Its bytes.</param>
/// <param name="connection">Its connection.</param>
/// <param name="waiting">Where the sender expects "100 Continue"; null if it does not.</param>
/// <param name="time">The clock.</param>
internal sealed class PeerStream(PeerHello hello, PeerInput input, PeerConnection connection, Stream? waiting, TimeProvider time)
{
    /// <summary>A frame that takes longer than this is reported as <see cref="Arriving"/>, at most this often.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(25);

    private readonly byte[] _header = new byte[PeerFrame.HeaderBytes];
    private byte[]? _payload;
    private int _payloadRead;
    private long _receivedAtMs = time.NowMs();
    private volatile bool _isClosing;

    public PeerHello Hello => hello;

    public PeerConnection Connection => connection;

    /// <summary>The time since data last arrived, or since the stream was accepted. For any thread.</summary>
    public TimeSpan Silence => TimeSpan.FromMilliseconds(time.NowMs() - Volatile.Read(ref _receivedAtMs));

    /// <summary>Whether this node has known the sender as a member while the stream was open.</summary>
    public bool WasMember { get; set; }

    /// <summary>Whether the reader is to stop after its current read.</summary>
    public bool IsClosing
    {
        get => _isClosing;
        set => _isClosing = value;
    }

    private static ReadOnlySpan<byte> Continue => "HTTP/1.1 100 Continue\r\n\r\n"u8;

    /// <summary>A sender that is killed, or that discards its backlog, stops anywhere.</summary>
    private static EndOfStreamException EndedWithin => new("the stream ended in the middle of a frame");

    /// <summary>Waits for a message, and returns it with the complete ones after it; none at the end of the stream.</summary>
    /// <exception cref="PeerFrameException">The bytes are not a frame.</exception>
    public List<RaftMessage> Read(uint group, ReceiveRate rate)
    {
        waiting?.Write(Continue);
        waiting = null;
        var messages = new List<RaftMessage>();
        while ((messages.Count == 0 || HasWholeFrame(group)) && (_payload ??= ReadHeader(group)) is { } payload)
        {
            messages.Add(ReadPayload(payload, group, rate));
        }

        _receivedAtMs = messages.Count > 0 ? time.NowMs() : _receivedAtMs;
        return messages;
    }

    /// <summary>Returns a buffer for the payload; null at the end of the stream.</summary>
    private byte[]? ReadHeader(uint group)
    {
        if (input.Waiting.IsEmpty && !input.TryFill())
        {
            return null;
        }

        return input.TryRead(_header)
            ? GC.AllocateUninitializedArray<byte>(PeerFrame.ReadPayloadBytes(_header, group))
            : throw EndedWithin;
    }

    private RaftMessage ReadPayload(byte[] payload, uint group, ReceiveRate rate)
    {
        long start = time.GetTimestamp();
        while (_payloadRead < payload.Length)
        {
            int read = input.ReadSome(payload.AsSpan(_payloadRead));
            _payloadRead += read > 0 ? read : throw EndedWithin;
            rate.Add(read, time.NowMs());
            if (_payloadRead < payload.Length
                && time.GetElapsedTime(start) >= ReportInterval
                && PeerFrame.ReadIncomplete(_header) is { } arriving)
            {
                return arriving;
            }
        }

        (_payload, _payloadRead) = (null, 0);
        return PeerFrame.Read(_header, payload, group);
    }

    private bool HasWholeFrame(uint group) => input.Waiting is { Length: >= PeerFrame.HeaderBytes } buffered
        && buffered.Length - PeerFrame.HeaderBytes >= PeerFrame.ReadPayloadBytes(buffered[..PeerFrame.HeaderBytes], group);
}
