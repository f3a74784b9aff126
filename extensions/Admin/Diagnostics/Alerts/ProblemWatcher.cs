using Wiber.Client.Consuming;
using Wiber.Client.Diagnostics;
using Wiber.Protocol.Text;
using Wiber.Protocol.Transport;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>
/// Polls the problems and delivers their alerts, in separate loops, so that a receiver that hangs hides no problem.
/// </summary>
/// <param name="read">Reads the list. It reports an outage as a problem.</param>
/// <param name="send">
/// Delivers an alert, or throws <see cref="MessageFailedException"/> or <see cref="DeliveryException"/>. Its token ends the attempt.
/// </param>
/// <param name="time">The clock.</param>
internal sealed class ProblemWatcher(
    Func<CancellationToken, Task<ProblemList>> read, Func<Alert, CancellationToken, Task> send, TimeProvider time)
{
    public static readonly TimeSpan DefaultTimeLimit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly AlertOutbox _outbox = new();
    private TaskCompletionSource _added = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The time limit of one delivery, or zero for none.</summary>
    public TimeSpan TimeLimit { get; init; } = DefaultTimeLimit;

    /// <summary>Returns how long the receiver's rate limit requires to wait after the last attempt.</summary>
    public Func<TimeSpan> GetPause { get; init; } = () => TimeSpan.Zero;

    /// <summary>Whether each month begins with a test alert. A restart would reset a timer, so this follows the calendar.</summary>
    public bool SendsMonthlyTest { get; init; }

    /// <summary>Receives each alert once, before its delivery.</summary>
    public required Action<Alert> OnAlert { get; init; }

    /// <summary>Receives a sentence for each failed delivery.</summary>
    public required Action<string> OnFailure { get; init; }

    public int PendingCount => Read(() => _outbox.Count);

    /// <summary>The notice for a watcher that has stopped, or null if it has delivered everything.</summary>
    public string? DescribeUndelivered() => PendingCount is > 0 and var count
        ? $"{count} {(count == 1 ? "alert was" : "alerts were")} not delivered; "
            + "the next watcher reports the problems that are still open"
        : null;

    /// <summary>Makes one attempt. Returns null if the receiver has accepted the alert, otherwise the reason.</summary>
    public static async Task<DeliveryException?> TrySendAsync(
        Func<Alert, CancellationToken, Task> send, Alert alert, TimeSpan timeLimit, TimeProvider time, CancellationToken stopping)
    {
        using var limit = new LinkedTimeout(time, stopping);
        limit.Restart(timeLimit > TimeSpan.Zero ? timeLimit : Timeout.InfiniteTimeSpan);
        try
        {
            await send(alert, limit.Token).ConfigureAwait(false);
            return null;
        }
        catch (OperationCanceledException) when (limit.Token.IsCancellationRequested && !stopping.IsCancellationRequested)
        {
            return new DeliveryException($"the receiver exceeded the time limit of {Quantity.Time((long)timeLimit.TotalMilliseconds)}");
        }
        catch (Exception error) when (error is MessageFailedException or DeliveryException)
        {
            return error as DeliveryException ?? new DeliveryException(error.Message);
        }
    }

    /// <param name="ending">Ends the watch after the delivery in flight.</param>
    /// <param name="stopping">Ends that delivery.</param>
    /// <exception cref="DeliveryException">The webhook was deleted. <see cref="OnFailure"/> has received the message.</exception>
    public async Task RunAsync(CancellationToken ending, CancellationToken stopping)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ending);
        await Task.WhenAll(RunLoopAsync(PollAsync), RunLoopAsync(token => DeliverAsync(token, stopping))).ConfigureAwait(false);

        async Task RunLoopAsync(Func<CancellationToken, Task> loop)
        {
            try
            {
                await Task.Run(() => loop(either.Token), CancellationToken.None).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (either.IsCancellationRequested)
            {
                // A loop ends only by cancellation or by a failure.
            }
            finally
            {
                await either.CancelAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task PollAsync(CancellationToken ending)
    {
        var tracker = new ProblemTracker();
        long start = time.GetTimestamp();
        int month = time.GetUtcNow().Month;
        while (true)
        {
            if (!Read(() => _outbox.IsFull))
            {
                ProblemList list = await read(ending).ConfigureAwait(false);
                long nowMs = (long)time.GetElapsedTime(start).TotalMilliseconds;
                foreach ((AlertChange change, ClusterFinding finding) in tracker.Observe(list, nowMs))
                {
                    Raise(new Alert(change, finding, list.Cluster, time.GetUtcNow()));
                }

                if (SendsMonthlyTest && time.GetUtcNow().Month != month)
                {
                    month = time.GetUtcNow().Month;
                    Raise(Alert.CreateTest(list.Cluster));
                }
            }

            await Task.Delay(Interval, time, ending).ConfigureAwait(false);
        }
    }

    private void Raise(Alert alert)
    {
        OnAlert(alert);
        lock (_outbox)
        {
            _outbox.Add(alert);
            _added.SetResult();
            _added = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private async Task DeliverAsync(CancellationToken ending, CancellationToken stopping)
    {
        int rejections = 0;
        while (!ending.IsCancellationRequested)
        {
            (Alert? alert, Task added) = Read(() => (_outbox.Peek(), _added.Task));
            if (alert is null)
            {
                await added.WaitAsync(ending).ConfigureAwait(false);
            }
            else if (await TrySendAsync(send, alert, TimeLimit, time, stopping).ConfigureAwait(false) is { } failure)
            {
                ending.ThrowIfCancellationRequested();
                string text = $"the alert for {alert.Finding.Key} was not delivered: {failure.Message}";
                rejections = failure.AttemptsMax is null ? 0 : rejections + 1;
                if (rejections >= failure.AttemptsMax)
                {
                    text += "; the webhook was deleted or disabled, so no more alerts are sent; start the watcher again with a valid URL";
                    OnFailure(text);
                    throw new DeliveryException(text);
                }

                TimeSpan pause = GetPause();
                int backoffMs = Read(() => _outbox.NoteFailed(alert, failure.RetryAfter > pause ? failure.RetryAfter : pause));
                OnFailure($"{text}; retrying in {Quantity.Time(backoffMs)}");
                await Task.Delay(TimeSpan.FromMilliseconds(backoffMs), time, ending).ConfigureAwait(false);
            }
            else
            {
                rejections = 0;
                lock (_outbox)
                {
                    _outbox.NoteDelivered(alert);
                }

                await Task.Delay(GetPause(), time, ending).ConfigureAwait(false);
            }
        }
    }

    private T Read<T>(Func<T> query)
    {
        lock (_outbox)
        {
            return query();
        }
    }
}
