namespace Wiber.Client.Consuming;

/// <summary>
/// Sends the replies of a worker. The work is already done by then, so a failed reply is retried or reported, and never thrown:
/// an exception would make the consumer repeat the work. This class is thread-safe.
/// </summary>
/// <param name="client">The client.</param>
public sealed class WorkerReplies(WiberClient client)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a measured clock offset is reused, so that a backlog of expired requests is skipped quickly.</summary>
    private static readonly TimeSpan ClockAgeMax = TimeSpan.FromSeconds(10);

    private volatile MeasuredClock? _clock;

    /// <summary>Determines whether a request has timed out by cluster time. Returns false if that time is unknown.</summary>
    public async Task<bool> IsExpiredAsync(Message request, CancellationToken cancellationToken = default)
    {
        if (ReplyAddress.Find(request)?.Deadline is not { } deadline || deadline >= client.Time.GetUtcNow())
        {
            return false;
        }

        MeasuredClock? clock = _clock;
        if (clock is null || client.Time.GetElapsedTime(clock.At) > ClockAgeMax)
        {
            try
            {
                ClockMeasurement measured = await client.MeasureClockAsync(cancellationToken).ConfigureAwait(false);
                _clock = clock = new MeasuredClock(measured.Offset, client.Time.GetTimestamp());
            }
            catch (WiberApiException)
            {
                return false;
            }
        }

        return deadline < client.Time.GetUtcNow() + clock.Offset;
    }

    /// <summary>
    /// Replies to a request, and retries temporary failures until the request times out. The time that this takes does not count
    /// toward <see cref="GroupConsumerOptions.TimeLimit"/>.
    /// </summary>
    /// <param name="request">The request, as received.</param>
    /// <param name="reply">The reply.</param>
    /// <param name="report">
    /// Receives a line at the first retry, and one if the reply is abandoned. Each continues a sentence that starts with the
    /// request.
    /// </param>
    /// <param name="cancellationToken">The token to stop retrying.</param>
    /// <returns>The position of the reply, or null if it was rejected or the request timed out.</returns>
    public async Task<PublishAnswer?> SendAsync(
        Message request, OutgoingMessage reply, Action<string> report, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(reply);
        ArgumentNullException.ThrowIfNull(report);
        AttemptTimer? timer = request.Timer;
        timer?.Pause();
        try
        {
            return await RetryAsync(request, reply, report, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            timer?.Resume();
        }
    }

    private async Task<PublishAnswer?> RetryAsync(
        Message request, OutgoingMessage reply, Action<string> report, CancellationToken cancellationToken)
    {
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                return await client.ReplyAsync(request, reply, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException fault) when (fault.IsTransient && fault.Code != WiberErrorCodes.DiskFull)
            {
                if (await IsExpiredAsync(request, cancellationToken).ConfigureAwait(false))
                {
                    report($"was processed, but timed out before its reply was acknowledged: {fault.Message}");
                    return null;
                }

                if (isFirst)
                {
                    report($"was processed; retrying its reply: {fault.Message}");
                }

                await Task.Delay(RetryBackoff, client.Time, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception fault) when (fault is WiberApiException or ArgumentException)
            {
                report($"was processed, but its reply was rejected: {fault.Message}");
                return null;
            }
        }
    }

    private sealed record MeasuredClock(TimeSpan Offset, long At);
}
