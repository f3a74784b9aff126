using System.Diagnostics;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Links;

internal enum LinkOperation
{
    Send,
    Receive,
    Group,
    Queue,
}

/// <summary>One client that moves a fixed set of messages over a link that it has to itself.</summary>
/// <param name="Operation">What the client does.</param>
/// <param name="Link">The link.</param>
/// <param name="Topic">The topic, which is empty for a sender and has the messages for a reader.</param>
/// <param name="Group">The name of the group or queue.</param>
/// <param name="Input">A file with one payload per line.</param>
/// <param name="Count">The number of messages.</param>
internal sealed record LinkCell(LinkOperation Operation, ShapedRelay Link, string Topic, string Group, string Input, int Count)
{
    /// <summary>More than any client exchanges before its first payload.</summary>
    private const int SetupBytes = 8 * 1024;

    private long LinkBytes => Operation == LinkOperation.Send ? Link.BytesUp : Link.BytesDown;

    /// <summary>Times a client from the arrival of its first payloads, which leaves out the start of its process.</summary>
    /// <param name="run">Runs the client, and returns the timestamp at which it had finished its last message.</param>
    public async Task<TimeSpan> TimeAsync(Func<Task<long>> run)
    {
        long before = LinkBytes;
        Task<long> running = Task.Run(run);
        while (LinkBytes - before < SetupBytes && !running.IsCompleted)
        {
            await Task.Delay(5);
        }

        long start = Stopwatch.GetTimestamp();
        TimeSpan elapsed = Stopwatch.GetElapsedTime(start, await running);
        return LinkBytes - before >= new FileInfo(Input).Length - Count
            ? elapsed
            : throw new InvalidOperationException("the client bypassed its link");
    }
}
