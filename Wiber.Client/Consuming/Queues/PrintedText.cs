using System.Text;
using Wiber.Client.Text;
using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>The text that an attempt has printed: always its last lines, and with kept output also its record. Thread-safe.</summary>
internal sealed class PrintedText(bool keepsOutput)
{
    private const int TraceCharsMax = 64 * 1024;
    private const int TailCharsMax = 2_000;

    private readonly OutputBuffer _kept = new(JobOutput.BytesMax);

    public LineTail End { get; } = new();

    /// <summary>The last lines, without colors and blank lines.</summary>
    public string Tail => string.Join('\n', PlainText.SplitLines(End.TakeEnd(TailCharsMax)));

    public void Add(ReadOnlySpan<char> text)
    {
        End.Add(text);
        if (keepsOutput)
        {
            _kept.Add(text);
        }
    }

    /// <summary>Returns as much as a job can store, in UTF-8.</summary>
    /// <param name="trace">The text of an exception, which follows the output.</param>
    public (ReadOnlyMemory<byte> Payload, bool IsTruncated) Encode(string trace = "")
    {
        trace = JobError.TakeStart(trace, TraceCharsMax);
        (byte[] bytes, bool isTruncated) = _kept.Read(reservedBytes: Encoding.UTF8.GetByteCount(trace));
        return (Encoding.UTF8.GetBytes(PlainText.Of(Encoding.UTF8.GetString(bytes) + trace)), isTruncated);
    }
}
