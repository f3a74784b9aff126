using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Client.Processes;

namespace Wiber.Client.Consuming.Queues;

/// <summary>A job that was delivered to the application.</summary>
internal sealed class RunningJob(LeasedJob job) : IRunningJob
{
    public const int PostponeDaysMax = 366;

    public LeasedJob Job => job;

    public long StartedAt { get; } = job.Session.Time.GetTimestamp();

    public TimeSpan Duration { get; set; }

    /// <summary>Canceled when the job's handler must stop.</summary>
    public CancellationToken Stopping { get; set; }

    /// <summary>Whether the job has a result. With manual acknowledgements, it changes under their lock.</summary>
    public bool IsSettled { get; set; }

    public TimeSpan? Postponement { get; private set; }

    public TimeSpan StopNotice => job.IsHeld || job.Session.Margin > ProcessTree.Notice ? ProcessTree.Notice : job.Session.Margin;

    public void Postpone(TimeSpan delay) => Postponement =
        IsSettled ? throw new InvalidOperationException("cannot postpone the job, because its result was already reported")
        : delay < TimeSpan.Zero || delay.TotalDays > PostponeDaysMax
        ? throw new ArgumentException($"a job can be postponed by 0 to {PostponeDaysMax} days, but the delay is {delay}")
        : delay;

    public async Task StoreOutputAsync(OutgoingMessage output, bool isTruncated, CancellationToken cancellationToken)
    {
        Validate(output);
        if (IsSettled)
        {
            throw new InvalidOperationException("cannot store the job's output, because its result was already reported");
        }

        Message message = job.Message;
        var stored = new JobOutput
        {
            Job = new() { Topic = message.Topic, TopicNumber = job.TopicNumber, Partition = message.Partition, Offset = message.Offset },
            Payload = output.Payload,
            ContentType = output.ContentType,
            Truncated = isTruncated,
        };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(job.Session.Ended, Stopping, cancellationToken);
        message.Timer?.Pause();
        try
        {
            await job.Session.StoreOutputAsync(stored, stop.Token).ConfigureAwait(false);
        }
        finally
        {
            message.Timer?.Resume();
        }
    }

    /// <summary>The session would retry invalid output indefinitely.</summary>
    private void Validate(OutgoingMessage output)
    {
        ArgumentNullException.ThrowIfNull(output);
        if (!TopicName.TryValidate(job.Message.Topic + JobOutput.TopicSuffix, out string problem))
        {
            throw new InvalidOperationException($"the jobs of this topic cannot store output: {problem}");
        }

        if (output.Payload.Length > JobOutput.BytesMax)
        {
            throw new ArgumentException(
                $"the output has {output.Payload.Length} bytes, which exceeds the limit of {JobOutput.BytesMax}; store a reference to it");
        }

        if (output.ContentType is { } type && (type.Length is 0 or > MessageBatchLimits.ContentTypeBytesMax || type.Any(c => c is < ' ' or > '~')))
        {
            throw new ArgumentException($"a content type must have 1 to {MessageBatchLimits.ContentTypeBytesMax} printable ASCII characters");
        }
    }
}
