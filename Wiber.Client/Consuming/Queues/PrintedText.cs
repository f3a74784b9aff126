using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>The text that an attempt has printed: always its end, and with kept output also its start. Thread-safe.</summary>
internal sealed class PrintedText(bool keepsStart)
{
    private const int TraceCharsMax = 64 * 1024;
    private const int TailCharsMax = 2_000;

    private readonly StringBuilder _start = new();
    private bool _isTruncated;

    public LineTail End { get; } = new();

    /// <summary>The last lines, without colors and blank lines.</summary>
    public string Tail => string.Join('\n', PlainText.SplitLines(End.TakeEnd(TailCharsMax)));

    public void Add(ReadOnlySpan<char> text)
    {
        End.Add(text);
        if (keepsStart)
        {
            lock (_start)
            {
                int free = JobOutput.BytesMax - _start.Length;
                _isTruncated |= text.Length > free;
                _start.Append(text[..Math.Min(text.Length, free)]);
            }
        }
    }

    /// <summary>Returns as much of the start as a job can store, in UTF-8.</summary>
    /// <param name="trace">The text of an exception, for which the start leaves space.</param>
    public (ReadOnlyMemory<byte> Payload, bool IsTruncated) Encode(string trace = "")
    {
        byte[] end = Encoding.UTF8.GetBytes(PlainText.Of(JobError.TakeStart(trace, TraceCharsMax)));
        lock (_start)
        {
            string text = PlainText.Of(_start.ToString());
            byte[] bytes = new byte[Math.Min(Encoding.UTF8.GetByteCount(text), JobOutput.BytesMax - end.Length) + end.Length];
            OperationStatus status = Utf8.FromUtf16(text, bytes.AsSpan(..^end.Length), out _, out int written);
            end.CopyTo(bytes, written);
            return (bytes.AsMemory(0, written + end.Length), _isTruncated || status != OperationStatus.Done);
        }
    }
}
