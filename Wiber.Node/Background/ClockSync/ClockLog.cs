using System.Globalization;
using Wiber.Node.Clock;

namespace Wiber.Node.Background.ClockSync;

/// <summary>Writes what changes about a node's clock, a line for each change.</summary>
internal sealed class ClockLog(string self, ILogger logger)
{
    private readonly HashSet<string> _outside = [];
    private (ClockState State, string? Source, ulong Reign) _followed = (ClockState.Unsynchronized, null, 0);
    private bool _isInBound = true;
    private long _calendarStepUs;
    private long _steppedUs;

    public void Write(ClockStatus status)
    {
        WriteState(status);
        WriteOutside(status);
        bool isInBound = status.IsInBound ?? true;
        if (isInBound != _isInBound)
        {
            _isInBound = isInBound;
            WriteBound(status, isInBound);
        }
    }

    /// <summary>A monotonic clock has moved against this node's as none should.</summary>
    public void WriteJump(string peer, long jumpUs) => logger.LogWarning(
        "[{Node}] CLOCK: the monotonic clock of {Peer} jumped relative to this node's by {Jump} more than drift_ppm_max allows",
        self, peer, Ms(jumpUs));

    public void WriteStep(long steppedUs)
    {
        if (Math.Abs(steppedUs - _steppedUs) >= CalendarRule.StepUsMin)
        {
            logger.LogInformation("[{Node}] CLOCK: cluster time followed the wall clocks by {Step}", self, Ms(steppedUs - _steppedUs));
            _steppedUs = steppedUs;
        }
    }

    public void WriteCalendar(long stepUs)
    {
        if (Math.Abs(stepUs - _calendarStepUs) > 2 * CalendarRule.StepUsMin)
        {
            _calendarStepUs = stepUs;
            logger.LogWarning("[{Node}] CLOCK: calendar time stepped, and is now {Step} from cluster time", self, Ms(stepUs));
        }
    }

    public void WriteWallJump(long jumpUs) =>
        logger.LogInformation("[{Node}] CLOCK: the wall clock jumped by {Jump}", self, Ms(jumpUs));

    private static string Ms(long us) => string.Create(CultureInfo.InvariantCulture, $"{us / 1000.0:0.###} ms");

    private void WriteState(ClockStatus status)
    {
        if ((status.State, status.Source, status.Reign) == _followed)
        {
            return;
        }

        _followed = (status.State, status.Source, status.Reign);
        string state = status.State switch
        {
            ClockState.Leading => "leading",
            ClockState.Following => $"following {status.Source}",
            ClockState.Holdover => "holdover: running freely, without a measurement of the leader's clock",
            _ => "not synchronized",
        };
        logger.LogInformation(
            "[{Node}] CLOCK -> {State} (term {Reign}) | wall clock {Offset} from cluster time, bound {Bound}",
            self, state, status.Reign, Ms(-status.OffsetUs), status.BoundUs is { } boundUs ? Ms(boundUs) : "unknown");
    }

    private void WriteOutside(ClockStatus status)
    {
        foreach (PeerClock peer in status.Peers)
        {
            if (peer.Liar && _outside.Add(peer.Node))
            {
                logger.LogWarning(
                    "[{Node}] CLOCK: {Peer}'s clock is {Outside} outside the range that the other clocks agree on; "
                    + "ignoring it as an outlier",
                    self, peer.Node, Ms(peer.OutsideUs));
            }
            else if (!peer.Liar && peer.Reached && _outside.Remove(peer.Node))
            {
                logger.LogInformation("[{Node}] CLOCK: {Peer}'s clock agrees with the other clocks again", self, peer.Node);
            }
        }
    }

    private void WriteBound(ClockStatus status, bool isInBound)
    {
        if (isInBound)
        {
            logger.LogInformation("[{Node}] CLOCK is in bound again", self);
        }
        else if (status.OutsideUs > 0)
        {
            logger.LogWarning(
                "[{Node}] CLOCK OUT OF BOUND: this node's clock is {Outside} outside the range that the other nodes agree on",
                self, Ms(status.OutsideUs));
        }
        else
        {
            logger.LogWarning(
                "[{Node}] CLOCK OUT OF BOUND: the wall clock is {Offset} from cluster time, which exceeds max_skew_ms",
                self, Ms(-status.OffsetUs));
        }
    }
}
