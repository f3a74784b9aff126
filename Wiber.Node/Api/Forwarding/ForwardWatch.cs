namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Ends a forwarded request whose target has gone silent. A leader holds a write for as long as replication advances, and returns
/// 504 itself when it does not. So a quiet request continues while its target passes health checks.
/// </summary>
internal sealed class ForwardWatch : IAsyncDisposable
{
    /// <summary>The limit for a request whose own connection is dead while its target is healthy.</summary>
    private static readonly TimeSpan QuietMax = TimeSpan.FromMinutes(10);

    private readonly CancellationTokenSource _source;
    private readonly Task _watching;
    private long _lastProgress = Environment.TickCount64;

    /// <param name="checks">Checks the target.</param>
    /// <param name="target">The node that has the request.</param>
    /// <param name="aborted">Canceled when the client disconnects.</param>
    public ForwardWatch(NodeChecks checks, Uri target, CancellationToken aborted)
    {
        _source = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        Token = _source.Token;
        _watching = WatchAsync(checks, target);
    }

    public CancellationToken Token { get; }

    private TimeSpan Quiet => TimeSpan.FromMilliseconds(Environment.TickCount64 - Volatile.Read(ref _lastProgress));

    /// <summary>Records that bytes have moved to or from the target.</summary>
    public void NoteProgress() => Volatile.Write(ref _lastProgress, Environment.TickCount64);

    public async ValueTask DisposeAsync()
    {
        await _source.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _source.Dispose();
    }

    private async Task WatchAsync(NodeChecks checks, Uri target)
    {
        TimeSpan interval = checks.Timeout / 2;
        while (Quiet < QuietMax)
        {
            // Every request ends this delay, so it must not throw.
            await Task.Delay(interval, Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Token.IsCancellationRequested)
            {
                return;
            }

            if (Quiet >= interval && !(await checks.RunAsync(target).WaitAsync(Token)).HasResponded && Quiet >= checks.Timeout)
            {
                break;
            }
        }

        await _source.CancelAsync();
    }
}
