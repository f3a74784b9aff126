using System.Text;
using System.Text.Unicode;
using Wiber.Client.Consuming;
using Wiber.Client.Messages;
using Wiber.Client.Text;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Handlers;

/// <summary>Keeps a program's two streams apart, for its reply and its job's record.</summary>
internal sealed class CapturedOutput
{
    private readonly OutputBuffer _output = new(MessageBatchLimits.PayloadBytesMax);
    private readonly OutputBuffer _error = new(JobOutput.StandardErrorBytesMax);
    private long _outputBytes;
    private long _errorChars;

    /// <summary>Whether one stream could push the other out of a record that interleaves them.</summary>
    public bool IsLarge => _outputBytes + _errorChars > JobOutput.BytesMax;

    public void Add(ReadOnlySpan<byte> bytes)
    {
        _outputBytes += bytes.Length;
        _output.Add(bytes);
    }

    public void AddError(ReadOnlySpan<char> text)
    {
        _errorChars += text.Length;
        _error.Add(text);
    }

    /// <exception cref="MessageFailedException">The output is incomplete or too large.</exception>
    public byte[] ToReply(bool isComplete) =>
        !isComplete ? throw new MessageFailedException(
            "cannot read the reply: the program exited, but its standard output is still open, "
            + "probably in a child process; redirect that process's output, or wait for it")
        : _outputBytes > MessageBatchLimits.PayloadBytesMax ? throw new MessageFailedException(
            $"the program's standard output exceeds the maximum reply size of {MessageBatchLimits.PayloadBytesMax} bytes"
            + "; write a smaller reply")
        : _output.Read().Bytes;

    /// <summary>Stores as much as is read and fits, because the program has run anyway.</summary>
    public void Keep(IRunningJob job, bool isComplete)
    {
        (byte[] bytes, bool isTruncated) = _output.Read(reservedBytes: MessageBatchLimits.PayloadBytesMax - JobOutput.BytesMax);
        OutgoingMessage output = Utf8.IsValid(bytes) ? new() { Payload = bytes } : OutgoingMessage.Binary(bytes);
        if (PlainText.Of(Encoding.UTF8.GetString(_error.Read().Bytes)) is [_, ..] error)
        {
            output = output with { Headers = new Dictionary<string, string> { [JobOutput.StandardErrorHeader] = error } };
        }

        job.SetOutput(output, isTruncated || !isComplete);
    }
}
