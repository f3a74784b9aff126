using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>A round waits a second for a node that does not answer, and a moment for what it finds.</summary>
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(3);

    /// <summary>Gets the time and clock synchronization state of one node, without failover.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<NodeTime> GetTimeAsync(Uri node, CancellationToken cancellationToken = default) =>
        AskForTimeAsync(node, HttpMethod.Get, "/v1/time", WiberJsonContext.Default.NodeTime, cancellationToken);

    /// <summary>Makes one node run a clock synchronization round now, and returns the result.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to stop waiting. The round continues.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<NodeTime> SyncTimeAsync(Uri node, CancellationToken cancellationToken = default) =>
        AskForTimeAsync(node, HttpMethod.Post, "/v1/time/sync", WiberJsonContext.Default.NodeTime, cancellationToken);

    /// <summary>Gets the clock synchronization statistics of one node.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<NodeTimeStatistics> GetTimeStatisticsAsync(Uri node, CancellationToken cancellationToken = default) =>
        AskForTimeAsync(
            node, HttpMethod.Get, "/v1/time/stats", WiberJsonContext.Default.NodeTimeStatistics, cancellationToken);

    private async Task<T> AskForTimeAsync<T>(
        Uri node, HttpMethod method, string path, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        TimeSpan waiting = method == HttpMethod.Post ? RoundTime : TimeSpan.Zero;
        ApiRequest request = Get(path, waiting) with { Method = method, AttemptTimeout = _options.StatusTimeout + waiting };
        return await AskOneAsync(node, request, type, cancellationToken).ConfigureAwait(false);
    }
}

public sealed partial class WiberClient
{
    /// <summary>Exchanges of one measurement; the one that was least on its way counts.</summary>
    private const int ClockExchanges = 8;

    /// <summary>How fast two clocks may drift apart, in millionths: 50 each.</summary>
    private const double ClockDriftPpm = 100;

    /// <summary>How long a measurement is good for messages.</summary>
    private static readonly TimeSpan ClockAgeMax = TimeSpan.FromSeconds(60);

    private readonly SemaphoreSlim _measuring = new(1);
    private (ClockMeasurement Clock, long At)? _measured;

    /// <summary>
    /// Measures the offset between the local clock and cluster time with several four-timestamp exchanges (RFC 5905, section
    /// 8). The result comes from the fastest exchange; its error is at most half the round trip plus the node's own error
    /// bound.
    /// </summary>
    /// <exception cref="WiberApiException">No node responded in time.</exception>
    public async Task<ClockMeasurement> MeasureClockAsync(CancellationToken cancellationToken = default)
    {
        ClockMeasurement? best = null;
        for (int exchange = 0; exchange < ClockExchanges; exchange++)
        {
            ClockMeasurement measured = await ExchangeTimeAsync(cancellationToken).ConfigureAwait(false);
            best = best is null || measured.Delay < best.Delay ? measured : best;
        }

        return best!;
    }

    private async Task<ClockMeasurement> ExchangeTimeAsync(CancellationToken cancellationToken)
    {
        // The clock may be set meanwhile; how long it took is not for it to say.
        DateTime asked = DateTime.UtcNow;
        long start = Stopwatch.GetTimestamp();
        byte[] answer = await _sender.SendAsync(Get("/v1/time", TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        NodeTime node = Read(answer, WiberJsonContext.Default.NodeTime);
        TimeSpan delay = took - FromMicroseconds(node.SendTimeUs - node.ReceiveTimeUs);
        if (delay < TimeSpan.Zero)
        {
            throw NotOfThisApi(null);
        }

        TimeSpan askedAt = asked - DateTime.UnixEpoch;
        TimeSpan there = FromMicroseconds(node.ReceiveTimeUs) - askedAt;
        TimeSpan back = FromMicroseconds(node.SendTimeUs) - (askedAt + took);
        return new ClockMeasurement
        {
            Offset = (there + back) / 2,
            Bound = node.BoundUs is { } boundUs ? (delay / 2) + FromMicroseconds(boundUs) : null,
            Delay = delay,
            Node = node.Node,
        };
    }

    /// <summary>Adds to messages with a time of their own how the clock stands that it was read from.</summary>
    private async ValueTask<IReadOnlyList<OutgoingMessage>> CorrectAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        if (!_options.CorrectTimestamps || !messages.Any(IsToCorrect))
        {
            return messages;
        }

        ClockMeasurement clock = await FindClockAsync(cancellationToken).ConfigureAwait(false);
        return [.. messages.Select(message => IsToCorrect(message) ? message with { Clock = clock } : message)];
    }

    private static bool IsToCorrect(OutgoingMessage message) => message is { Timestamp: not null, Clock: null };

    /// <summary>The last measurement, its bound grown by what the clocks may have drifted since, or a new one.</summary>
    private async Task<ClockMeasurement> FindClockAsync(CancellationToken cancellationToken)
    {
        await _measuring.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_measured is not { } last || Stopwatch.GetElapsedTime(last.At) > ClockAgeMax)
            {
                last = (await MeasureClockAsync(cancellationToken).ConfigureAwait(false), Stopwatch.GetTimestamp());
                _measured = last;
            }

            TimeSpan drift = Stopwatch.GetElapsedTime(last.At) * (ClockDriftPpm / 1e6);
            return last.Clock with { Bound = last.Clock.Bound + drift };
        }
        finally
        {
            _measuring.Release();
        }
    }

    private static TimeSpan FromMicroseconds(long us) => TimeSpan.FromTicks(us * TimeSpan.TicksPerMicrosecond);
}
