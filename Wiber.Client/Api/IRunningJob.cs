namespace Wiber.Client.Api;

/// <summary>The current attempt at a job of a queue, as its <see cref="Message"/> sees it.</summary>
internal interface IRunningJob
{
    /// <summary>The delay that the handler requested with <see cref="Postpone"/>, or null.</summary>
    public TimeSpan? Postponement { get; }

    /// <summary>How long an interrupted program may take to exit. It is short if another worker is about to receive the job.</summary>
    public TimeSpan StopNotice { get; }

    /// <inheritdoc cref="Message.Postpone"/>
    public void Postpone(TimeSpan delay);

    /// <inheritdoc cref="Message.StoreOutputAsync"/>
    public Task StoreOutputAsync(OutgoingMessage output, bool isTruncated, CancellationToken cancellationToken);
}
