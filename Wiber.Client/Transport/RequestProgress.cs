using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// Determines when a request, or a publish connection, last made progress: bytes moved on its socket, or the node reported that
/// the writes which it holds advance.
/// </summary>
/// <remarks>Times are in <see cref="Clocks.NowMs"/> milliseconds. One thread at a time may poll.</remarks>
internal sealed class RequestProgress(NodeHealth health, Uri node)
{
    private readonly NodeContact _contact = health[node];
    private volatile SocketMeter? _meter;
    private Sample _previous;
    private long _lastMoved;

    /// <summary>
    /// Whether new requests keep being written to the connection. The kernel of a suspended node acknowledges them, so only the
    /// delivery of a backlog counts.
    /// </summary>
    public bool IsPipelined { get; init; }

    /// <summary>Whether the node's reports do not apply, because the request does not wait for replication.</summary>
    public bool IgnoresReports { get; init; }

    /// <summary>The size of the request's body; 0 for a publish connection, which no proxy buffers.</summary>
    public long BodyBytes { get; init; }

    public void Attach(SocketMeter meter) => _meter = meter;

    /// <summary>Records a response on a publish connection, which frees a slot for a queued call and proves the node alive.</summary>
    public void NoteResponse(long now)
    {
        health.LastProgress = now;
        if (_contact.LastResponse < now)
        {
            _contact.NoteResponse();
        }
    }

    /// <summary>Returns the time of the last progress, or 0 if there was none.</summary>
    /// <param name="due">Since when a response is expected.</param>
    /// <param name="probe">Asks the node about a quiet request; null to watch the socket only.</param>
    public long Poll(long due, LivenessProbe? probe)
    {
        long now = health.Time.NowMs();
        PollSocket(now);
        NodeProgress reports = _contact.Progress;
        long quietSince = Math.Max(due, _lastMoved);
        if (now - quietSince >= Timing.ProgressQuietMs && !IgnoresReports)
        {
            reports.Refresh(probe, node);
        }

        long transferred = Math.Max(_lastMoved, Math.Min(reports.LastTransfer, quietSince + Timing.IndirectProgressMsMax));
        long last = Math.Max(transferred, IgnoresReports ? 0 : reports.FindHeld(quietSince, BodyBytes));
        health.LastProgress = Math.Max(health.LastProgress, last);
        return last;
    }

    private void PollSocket(long now)
    {
        if (_meter is not { } meter)
        {
            return;
        }

        var sample = new Sample(meter, now, meter.Received, meter.Submitted, meter.ReadDelivered(), HasMoved: false);
        bool isSending = sample.Delivered > _previous.Delivered && (!IsPipelined || sample.Delivered < _previous.Submitted);
        bool isReceiving = !IsPipelined && sample.Received > _previous.Received;
        if (meter == _previous.Meter && (isSending || isReceiving))
        {
            // The start of the interval, so that polling never delays the detection of silence.
            _lastMoved = _previous.Time;
            sample = sample with { HasMoved = true };
            if (_previous.HasMoved)
            {
                _contact.Progress.LastTransfer = _lastMoved;
                _contact.NoteResponse();
            }
        }

        _previous = sample with { HasMoved = sample.HasMoved || (_previous.HasMoved && meter == _previous.Meter) };
    }

    /// <summary>A single movement may be a request entering the buffer of a suspended node, so a transfer takes two.</summary>
    private readonly record struct Sample(SocketMeter? Meter, long Time, long Received, long Submitted, long Delivered, bool HasMoved);
}
