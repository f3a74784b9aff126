using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>A job of the <see cref="QueueModel"/>.</summary>
/// <param name="id">Its position.</param>
/// <param name="key">Its key, or null.</param>
/// <param name="order">Its place in the log among all jobs.</param>
internal sealed class ModelJob(JobId id, string? key, int order)
{
    /// <summary>The <see cref="DelayedUntilUs"/> of a job that waits for its run.</summary>
    public const long HeldUs = long.MaxValue;

    private bool _isExhausted;

    public JobId Id => id;

    public string? Key => key;

    public int Order => order;

    /// <summary>How it has ended, or null.</summary>
    public JobEnd? End { get; set; }

    /// <summary>Its place in the line of its key, or null until it has joined the line.</summary>
    public long? Turn { get; set; }

    /// <summary>Whether it joins the line by a retry or at the end of its delay, instead of by a scan.</summary>
    public bool IsRequeued { get; set; }

    public string? Holder { get; set; }

    public LogIndex Lease { get; set; }

    public int Attempts { get; private set; }

    /// <summary>Whether its last failure was permanent or used its last attempt.</summary>
    public bool HasFailedForGood { get; set; }

    /// <summary>Since when it has had neither a holder nor a delay, at the latest; or null.</summary>
    public long? WaitingSinceUs { get; set; }

    /// <summary>The timestamp and the total of the tick since which it has certainly lacked only a worker, or null.</summary>
    public (long TimeUs, long TotalMs)? RunnableSince { get; set; }

    public bool IsAlone { get; set; }

    public bool IsStarted { get; set; }

    /// <summary>The end of its postponement.</summary>
    public long DueUs { get; set; }

    /// <summary>The calendar time at which its delay ends, or null if it is not delayed.</summary>
    public long? DelayedUntilUs { get; set; }

    /// <summary>The time in its message. A scan before that time delays the job, unless <see cref="WokeUnderDeadline"/>.</summary>
    public long? HeaderDueUs { get; set; }

    /// <summary>Whether its delay ended under a deadline, which records that. Calendar time can be ahead of the scan's timestamp.</summary>
    public bool WokeUnderDeadline { get; set; }

    /// <summary>Whether a cancellation named it. That has no effect while its dead letter is being stored.</summary>
    public bool WasSelected { get; set; }

    public bool IsCancelled { get; private set; }

    /// <summary>When a cancellation ended it, or null.</summary>
    public long? CancelledUs { get; set; }

    /// <summary>The job as which it continues after it was sent back.</summary>
    public ModelJob? Copy { get; set; }

    public JobId? Letter { get; set; }

    /// <summary>Its latest record.</summary>
    public JobId? Record { get; set; }

    public void Cancel() => (IsCancelled, IsAlone, IsStarted) = (!_isExhausted, false, false);

    /// <summary>After its last attempt, a job stays with its holder until its dead letter is stored.</summary>
    public void Fail(int attemptsMax)
    {
        if (_isExhausted)
        {
            return;
        }

        Attempts++;
        (_isExhausted, IsAlone, IsStarted) = (attemptsMax > 0 && Attempts >= attemptsMax && !IsCancelled, false, false);
        HasFailedForGood = _isExhausted;
        if (!_isExhausted)
        {
            Release(isAttempt: false);
        }
    }

    public void Release(bool isAttempt)
    {
        Attempts += isAttempt ? 1 : 0;
        (Holder, Lease, IsAlone, IsStarted, _isExhausted) = (null, LogIndex.Zero, false, false, false);
    }

    /// <summary>Makes it a waiting job with all its attempts.</summary>
    public void Restart()
    {
        Release(isAttempt: false);
        (End, Turn, Attempts, HasFailedForGood, IsCancelled, DueUs, Letter) = (null, null, 0, false, false, 0, null);
        (WaitingSinceUs, RunnableSince, WokeUnderDeadline) = (null, null, false);
    }
}

/// <summary>How a <see cref="ModelJob"/> has ended.</summary>
internal enum JobEnd
{
    Done,
    Dead,
    Cancelled,

    /// <summary>A reset skipped it.</summary>
    Skipped,

    /// <summary>It ended with its message, or in an undeclared queue with its letter.</summary>
    Expired,

    /// <summary>It continues as a copy.</summary>
    SentBack,
}
