using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// Detects that the node of a <see cref="PublishConnection"/> is silent. Unlike <see cref="AttemptWatch"/>, it serves all messages
/// in flight, and costs nothing while responses arrive.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class ConnectionWatch(Uri node)
{
    private (CancellationTokenSource Source, Task Silence)? _running;

    public bool IsSilent => _running is { Silence.IsCompletedSuccessfully: true };

    /// <param name="probe">Checks the node.</param>
    /// <param name="due">Since when a response is expected, in <see cref="Clocks.NowMs"/> milliseconds.</param>
    public void StartIfOverdue(LivenessProbe probe, long due)
    {
        if (_running is null && probe.Time.NowMs() - due >= Timing.ProgressPollMs && probe.HasAlternative(node))
        {
            var source = new CancellationTokenSource();
            _running = (source, probe.WaitUntilSilentAsync(node, TimeSpan.Zero, due, source.Token));
        }
    }

    public void Stop()
    {
        _running?.Source.Cancel();
        _running?.Source.Dispose();
        _running = null;
    }
}
