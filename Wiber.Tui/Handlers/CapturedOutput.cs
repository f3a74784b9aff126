using System.Text.Unicode;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Messages;

namespace Wiber.Tui.Handlers;

/// <summary>Keeps the start of a program's standard output: slightly more than a message may contain.</summary>
internal sealed class CapturedOutput
{
    private readonly List<byte> _kept = [];

    public void Add(ReadOnlySpan<byte> bytes)
    {
        lock (_kept)
        {
            if (_kept.Count <= MessageBatchLimits.PayloadBytesMax)
            {
                _kept.AddRange(bytes);
            }
        }
    }

    /// <exception cref="MessageFailedException">The output is incomplete or too large.</exception>
    public byte[] ToReply(bool isComplete) =>
        !isComplete ? throw new MessageFailedException(
            "cannot read the reply: the program exited, but its standard output is still open, "
            + "probably in a child process; redirect that process's output, or wait for it")
        : _kept.Count > MessageBatchLimits.PayloadBytesMax ? throw new MessageFailedException(
            $"the program's standard output exceeds the maximum reply size of {MessageBatchLimits.PayloadBytesMax} bytes"
            + "; write a smaller reply")
        : [.. _kept];

    /// <summary>Stores as much as is read and fits, because the job has succeeded anyway.</summary>
    public void Keep(IRunningJob job, bool isComplete)
    {
        bool isTruncated = !isComplete;
        byte[] bytes;
        lock (_kept)
        {
            isTruncated |= _kept.Count > JobOutput.BytesMax;
            bytes = [.. _kept.Take(JobOutput.BytesMax)];
        }

        // Text that is cut within a character would count as binary.
        int length = Enumerable.Range(0, isTruncated ? 4 : 1).Select(cut => bytes.Length - cut)
            .FirstOrDefault(end => end >= 0 && Utf8.IsValid(bytes.AsSpan(0, end)), -1);
        job.SetOutput(length < 0 ? OutgoingMessage.Binary(bytes) : new() { Payload = bytes.AsMemory(0, length) }, isTruncated);
    }
}
