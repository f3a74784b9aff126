namespace Wiber.Protocol.Api;

/// <summary>The current attempt at a job of a queue, as its <see cref="Message"/> sees it.</summary>
internal interface IRunningJob
{
    public string Queue { get; }

    /// <summary>The number of the lease that has delivered the job.</summary>
    public long Lease { get; }

    /// <inheritdoc cref="Message.Run"/>
    public RunSummary? Run { get; }

    /// <summary>The delay that the handler requested with <see cref="Postpone"/>, or null.</summary>
    public TimeSpan? Postponement { get; }

    /// <summary>The reason that the handler passed to <see cref="FailPermanently"/>, or null.</summary>
    public string? PermanentError { get; }

    /// <summary>Whether this attempt's output is stored, by the worker's option or by the queue's policy.</summary>
    public bool KeepsOutput { get; }

    /// <summary>The time limit in the policy of a queue, or null.</summary>
    public TimeSpan? PolicyTimeLimit { get; }

    /// <summary>How long an interrupted program may take to exit. It is short if another worker is about to receive the job.</summary>
    public TimeSpan StopNotice { get; }

    /// <inheritdoc cref="Message.Postpone"/>
    public void Postpone(TimeSpan delay);

    /// <inheritdoc cref="Message.FailPermanently"/>
    public void FailPermanently(string reason);

    /// <summary>Adds text that the attempt printed. Thread-safe.</summary>
    public void Print(ReadOnlySpan<char> text);

    /// <summary>Sets the progress that is shown instead of the last printed line; null returns to that line. Thread-safe.</summary>
    public void SetProgress(string? text);

    /// <summary>Sets the output that <c>KeepOutput</c> stores instead of the printed text.</summary>
    public void SetOutput(OutgoingMessage output, bool isTruncated);

    /// <inheritdoc cref="Message.StoreOutputAsync"/>
    public Task StoreOutputAsync(OutgoingMessage output, CancellationToken cancellationToken);
}
