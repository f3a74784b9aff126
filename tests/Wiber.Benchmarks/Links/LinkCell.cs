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
    /// <summary>The share of the bytes that is not timed, while the client starts, joins its group and compiles its code.</summary>
    private const double WarmUpShare = 0.1;

    private long LinkBytes => Operation == LinkOperation.Send ? Link.BytesUp : Link.BytesDown;

    /// <summary>Returns a client's rate of payloads after its warm-up, in Mbit/s.</summary>
    /// <param name="run">Runs the client, and returns the timestamp at which it had finished its last message.</param>
    public async Task<double> MeasureAsync(Func<Task<long>> run)
    {
        (long before, long payloadBytes) = (LinkBytes, new FileInfo(Input).Length - Count);
        Task<long> running = Task.Run(run);
        while (LinkBytes - before < payloadBytes * WarmUpShare && !running.IsCompleted)
        {
            await Task.Delay(5);
        }

        (long start, long warm) = (Stopwatch.GetTimestamp(), LinkBytes);
        TimeSpan elapsed = Stopwatch.GetElapsedTime(start, await running);
        double timedShare = (double)(LinkBytes - warm) / (LinkBytes - before);
        return LinkBytes - before >= payloadBytes
            ? payloadBytes * timedShare * 8e-6 / elapsed.TotalSeconds
            : throw new InvalidOperationException("the client bypassed its link");
    }
}
