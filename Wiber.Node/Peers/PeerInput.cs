namespace Wiber.Node.Peers;

/// <summary>What comes on a connection, for a thread that blocks on it: several things that came together cost one look.</summary>
internal sealed class PeerInput(Stream stream)
{
    private const int BufferBytes = 64 * 1024;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private int _start;
    private int _end;

    /// <summary>What has come and was not taken.</summary>
    public ReadOnlySpan<byte> Waiting => _buffer.AsSpan(_start, _end - _start);

    /// <summary>Takes the first bytes of what waits.</summary>
    public void Take(int bytes) => _start += bytes;

    /// <summary>Waits until more has come; false if nothing comes any more.</summary>
    public bool TryFill()
    {
        if (_start > 0)
        {
            Waiting.CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
        }

        int read = stream.Read(_buffer.AsSpan(_end));
        _end += read;
        return read > 0;
    }

    /// <summary>Takes the bytes that are available, and waits only if there are none. Returns 0 at the end of the stream.</summary>
    public int ReadSome(Span<byte> target) => Waiting.IsEmpty ? stream.Read(target) : TakeInto(target);

    /// <summary>Takes as many bytes as the target has, and waits for those that have not come; false if they never do.</summary>
    public bool TryRead(Span<byte> target)
    {
        int taken = TakeInto(target);
        return stream.ReadAtLeast(target[taken..], target.Length - taken, throwOnEndOfStream: false) == target.Length - taken;
    }

    private int TakeInto(Span<byte> target)
    {
        int taken = Math.Min(target.Length, _end - _start);
        Waiting[..taken].CopyTo(target);
        _start += taken;
        return taken;
    }
}
