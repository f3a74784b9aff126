using System.Globalization;
using System.Net;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// Tells people of attempts without an answer: of the first at once, of those that follow at growing intervals, and once when a
/// node answers again after a while. Without that, an outage of seconds would be told hundreds of times.
/// </summary>
/// <param name="tell">Told; null for nobody.</param>
/// <param name="clock">The time; null for the machine's.</param>
internal sealed class AttemptReport(Action<string>? tell, TimeProvider? clock = null)
{
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _clock = clock ?? TimeProvider.System;
    private readonly object _sync = new();

    /// <summary>Attempts that failed since the last answer.</summary>
    private volatile int _failed;

    private long _began;
    private long? _toldAt;
    private TimeSpan _interval;
    private bool _isTold;
    private (Uri? Leader, Uri? Through) _route;
    private long? _throttledAt;
    private long? _rejectedAt;

    /// <inheritdoc cref="WiberClientOptions.ReportThrottling"/>
    public Action<string>? ReportThrottling { get; init; }

    /// <summary>Reports an attempt at a node, and the step that follows it.</summary>
    public void Note(Uri node, Attempt attempt, CallStep step, Uri next)
    {
        if (attempt.Outcome is AttemptOutcome.Answered or AttemptOutcome.Refused)
        {
            NoteAnswer(node);
        }

        if (step.Error is { AwaitsSecret: true } rejection)
        {
            string line = $"the token file needs a new secret, because its secret is no longer accepted: {rejection.Detail}";
            Warn(ReportThrottling ?? tell, ref _rejectedAt, line);
        }
        else if (step.Redirect is var (leader, through))
        {
            NoteRedirect(leader, through);
        }
        else if (step.Failure is { } reason)
        {
            NoteFailure(reason, next, TimeSpan.FromMilliseconds(step.DelayMs));
            if (attempt.Error is { Code: WiberErrorCodes.Overloaded, Status: (int)HttpStatusCode.TooManyRequests })
            {
                Warn(ReportThrottling, ref _throttledAt, $"publishing is throttled: {reason}");
            }
        }
    }

    /// <summary>A node named the leader. It is told once, however many calls are sent there.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="through">The follower that forwards to it, if this client cannot reach the leader.</param>
    public void NoteRedirect(Uri leader, Uri? through = null)
    {
        lock (_sync)
        {
            if ((leader, through) == _route)
            {
                return;
            }

            _route = (leader, through);
        }

        tell?.Invoke(through is null
            ? $"redirected to the leader at {leader.Authority}"
            : $"cannot reach the leader at {leader.Authority}; sending through {through.Authority}");
    }

    /// <summary>An attempt failed, and another one is made.</summary>
    /// <param name="reason">Why it failed.</param>
    /// <param name="next">The node that is tried next.</param>
    /// <param name="pause">How long that waits.</param>
    public void NoteFailure(string reason, Uri next, TimeSpan pause)
    {
        string line = reason;
        lock (_sync)
        {
            long now = _clock.GetTimestamp();
            _began = _failed == 0 ? now : _began;
            _failed++;
            TimeSpan quiet = _toldAt is { } toldAt ? _clock.GetElapsedTime(toldAt, now) : TimeSpan.MaxValue;
            if (quiet < _interval)
            {
                return;
            }

            // Troubles that come and go are told as rarely as one that stays, until there was none for a while.
            _interval = TimeSpan.FromMilliseconds(
                quiet.ToMs() > Timing.RepeatMsMax * 2 ? Timing.RepeatMsMin : Math.Min(_interval.ToMs() * 2, Timing.RepeatMsMax));
            _toldAt = now;
            _isTold = true;
            line += _failed == 1 ? "" : $"; {Describe(now)}";
        }

        string wait = pause == TimeSpan.Zero ? "" : $" in {pause.TotalMilliseconds:0} ms";
        tell?.Invoke($"{line}; trying {next.Authority}{wait}");
    }

    /// <summary>A node answered.</summary>
    public void NoteAnswer(Uri node)
    {
        if (_failed == 0)
        {
            return;
        }

        string? line = null;
        lock (_sync)
        {
            long now = _clock.GetTimestamp();

            // Where another node took over at once, there is no end to be told of.
            if (_isTold && _clock.GetElapsedTime(_began, now).ToMs() >= Timing.RepeatMsMin)
            {
                line = $"{node.Authority} is responding; {Describe(now)}";
            }

            _isTold = false;
            _failed = 0;
        }

        if (line is not null)
        {
            tell?.Invoke(line);
        }
    }

    private void Warn(Action<string>? report, ref long? reportedAt, string line)
    {
        lock (_sync)
        {
            if (reportedAt is { } last && _clock.GetElapsedTime(last) < WarningInterval)
            {
                return;
            }

            reportedAt = _clock.GetTimestamp();
        }

        report?.Invoke(line);
    }

    private string Describe(long now) => string.Create(
        CultureInfo.InvariantCulture,
        $"{_failed} {(_failed == 1 ? "attempt" : "attempts")} failed in {_clock.GetElapsedTime(_began, now).TotalSeconds:0.0} s");
}
