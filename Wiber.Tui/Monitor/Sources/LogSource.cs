using Wiber.Admin.Logs;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;

namespace Wiber.Tui.Monitor.Sources;

/// <summary>Brings a node's log, its last lines first, as many lines at a time as are there.</summary>
internal sealed class LogSource(NodeConfig node, WiberClient client, EventQueue queue)
{
    private const int TailLines = 1_000;
    private const int BatchLinesMax = 500;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RejectionPause = TimeSpan.FromSeconds(30);

    private long _tail = TailLines;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        string? told = null;
        while (true)
        {
            TimeSpan pause = RetryPause;
            try
            {
                await FollowAsync(cancellationToken);
            }
            catch (Exception error) when (error is WiberApiException or IOException or UnauthorizedAccessException)
            {
                // A node logs every rejected request.
                pause = error is WiberApiException ? RejectionPause : pause;
                if (told != error.Message)
                {
                    told = error.Message;
                    await queue.PostAsync(
                        new MonitorEvent.Told(ActionText.Line($"cannot read the log of {node.Id}: {told}")), cancellationToken);
                }
            }

            await Task.Delay(pause, cancellationToken);
        }
    }

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        var lines = new List<string>();
        IAsyncEnumerator<string> log = new NodeLog(node, () => client)
            .FollowAsync(_tail, report: null, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        await using (log)
        {
            while (true)
            {
                ValueTask<bool> next = log.MoveNextAsync();
                if (lines.Count > 0 && (!next.IsCompleted || lines.Count == BatchLinesMax))
                {
                    await queue.PostAsync(new MonitorEvent.LogRead(node.Id, [.. lines]), cancellationToken);
                    lines.Clear();
                }

                if (!await next)
                {
                    return;
                }

                // A retry must not read these lines again.
                _tail = 0;
                lines.Add(log.Current);
            }
        }
    }
}
