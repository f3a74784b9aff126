using System.Globalization;
using Wiber.Admin.Measuring;
using Wiber.Client;
using Wiber.Platform.Measuring;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Bench;

/// <summary>Publishes a load to a topic and measures the acknowledgements.</summary>
internal sealed class BenchRun
{
    private const string Letters = "abcdefghijklmnopqrstuvwxyz";

    private readonly WiberClient _client;
    private readonly string _topic;
    private readonly Acks _acks;
    private readonly OutgoingMessage[] _batch;

    public BenchRun(WiberClient client, string topic, Acks acks, int payloadBytes, LoadOptions load)
    {
        _client = client;
        _topic = topic;
        _acks = acks;
        OutgoingMessage message = OutgoingMessage.Text(new string(Random.Shared.GetItems<char>(Letters, payloadBytes)));
        _batch = [.. Enumerable.Repeat(message, load.MessagesPerPublish)];
        Load = new LoadGenerator(load, PublishAsync);
    }

    /// <summary>The load; its figures can be read while it runs.</summary>
    public LoadGenerator Load { get; }

    /// <summary>Why the last message that was not acknowledged was not; null if all were.</summary>
    public WiberApiException? LastError { get; private set; }

    private async Task<bool> PublishAsync(long number, CancellationToken cancellationToken)
    {
        try
        {
            if (_batch is [var single])
            {
                await _client.PublishAsync(_topic, single, _acks, null, cancellationToken);
            }
            else
            {
                await _client.PublishBatchAsync(_topic, 0, _batch, _acks, cancellationToken);
            }

            return true;
        }
        catch (WiberApiException error) when (CommandRunner.ExitCodeOf(error) == ExitCode.NoLeader)
        {
            // A cluster may be broken on purpose while it is measured. What is refused, though, would be refused again.
            LastError = error;
            return false;
        }
    }
}

/// <summary>Shows on one line of a terminal how a load goes.</summary>
internal static class BenchProgress
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    /// <summary>Writes the line again and again until the load has ended, and then wipes it.</summary>
    public static async Task ShowAsync(LoadGenerator load, Task running, TextWriter terminal)
    {
        while (await Task.WhenAny(running, Task.Delay(Interval)) != running)
        {
            terminal.Write(TerminalWriter.EraseLine + Line(load));
            terminal.Flush();
        }

        terminal.Write(TerminalWriter.EraseLine);
        terminal.Flush();
    }

    private static string Line(LoadGenerator load)
    {
        double seconds = load.Elapsed.TotalSeconds;
        string failed = load.FailedCount > 0 ? string.Create(CultureInfo.InvariantCulture, $", {load.FailedCount:N0} failed") : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{seconds:0.0} s: {load.AcknowledgedCount:N0} acknowledged{failed}, {load.AcknowledgedCount / seconds:N0}/s, "
            + $"p50 {load.Latencies.Percentile(0.5).TotalMilliseconds:0.00} ms, "
            + $"p99 {load.Latencies.Percentile(0.99).TotalMilliseconds:0.00} ms");
    }
}

/// <summary>Latencies as bars that can be counted on one screen: 1, 2 and 5 of every power of ten.</summary>
internal static class LatencyBars
{
    private static readonly double[] Steps = [1, 2, 5];

    /// <summary>The bars from the first to the last that has anything.</summary>
    public static IReadOnlyList<BenchBar> Of(LatencyHistogram latencies)
    {
        var bars = new List<BenchBar>();
        long below = 0;
        for (double decadeMs = 0.01; below < latencies.Count; decadeMs *= 10)
        {
            foreach (double step in Steps)
            {
                // A power of ten that was multiplied up is not exactly one.
                double upToMs = Math.Round(decadeMs * step, 2);
                long upTo = latencies.CountUpTo(TimeSpan.FromMilliseconds(upToMs));
                if ((upTo > below || bars.Count > 0) && below < latencies.Count)
                {
                    bars.Add(new BenchBar(upToMs, upTo - below));
                }

                below = upTo;
            }
        }

        return bars;
    }
}
