using System.Text;

namespace Wiber.Tui.Terminal;

/// <summary>
/// Writes lines to a pipe no faster than its reader takes them. A slow reader gets one line at a time, so that even one with a buffer
/// takes only the line that it processes next. A reader that keeps up gets growing batches. The caller serializes the calls.
/// </summary>
/// <param name="inner">The writer of the pipe.</param>
/// <param name="drain">Blocks until the pipe is empty.</param>
/// <param name="time">The clock.</param>
internal sealed class PacedWriter(TextWriter inner, Action drain, TimeProvider time) : TextWriter
{
    /// <summary>The number of fast reads before the batch starts to double.</summary>
    private const int SingleReads = 16;
    private const int DoublingsMax = 12;

    private static readonly TimeSpan FastRead = TimeSpan.FromMilliseconds(10);

    /// <summary>A longer read returns to single lines. A shorter one only halves the batch, which may be too large for a fast reader.</summary>
    private static readonly TimeSpan SlowRead = TimeSpan.FromMilliseconds(100);

    private int _fastReads;
    private volatile int _unreadLines;

    public override Encoding Encoding => inner.Encoding;

    /// <summary>Whether a line may be unread although its <see cref="WriteLine"/> has returned. Any thread may call it.</summary>
    public bool HasUnreadLines => _unreadLines > 0;

    public override void Write(char value) => inner.Write(value);

    public override void WriteLine(string? value)
    {
        inner.WriteLine(value);
        if (_unreadLines + 1 < 1 << Math.Max(0, _fastReads - SingleReads))
        {
            _unreadLines++;
            return;
        }

        long start = time.GetTimestamp();
        Flush();
        _fastReads = Math.Clamp(_fastReads + (time.GetElapsedTime(start) < FastRead ? 1 : -1), 0, SingleReads + DoublingsMax);
    }

    /// <summary>Returns when the reader has taken every line.</summary>
    public override void Flush()
    {
        long start = time.GetTimestamp();
        inner.Flush();
        drain();
        _fastReads = time.GetElapsedTime(start) < SlowRead ? _fastReads : 0;
        _unreadLines = 0;
    }
}
