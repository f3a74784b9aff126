using Wiber.Client.Text;

namespace Wiber.Client.Consuming;

/// <summary>Warns each time that a queue is found paused during a wait for its jobs.</summary>
internal sealed class PauseWatch(WiberClient client, string queue, Action<string>? warn)
{
    /// <summary>A shorter wait needs no explanation, and sends no further request.</summary>
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    public bool IsPaused { get; private set; }

    public static string Describe(WiberClient client, string name, bool isQueue) => client.Reword(
        (isQueue ? $"queue {name} is paused, so no job starts" : $"group {name} is paused, so it receives no messages")
        + $" until you run wiber {(isQueue ? "queue" : "groups")} resume {ShellQuote.Sh(name)} "
        + $"(Resume-Wiber{(isQueue ? "Queue" : "ConsumerGroup")} in PowerShell)");

    /// <summary>Runs until it is canceled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (TimeSpan delay = FirstDelay; ; delay = Interval)
        {
            await Task.Delay(delay, client.Time, cancellationToken).ConfigureAwait(false);
            try
            {
                bool wasPaused = IsPaused;
                IsPaused = (await client.GetGroupAsync(queue, cancellationToken).ConfigureAwait(false)).Paused;
                if (IsPaused && !wasPaused)
                {
                    warn?.Invoke(Describe(client, queue, isQueue: true));
                }
            }
            catch (WiberApiException)
            {
                // The wait reports an outage or a missing queue.
            }
        }
    }
}
