using System.Management.Automation;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>Identifies a piped job by its properties, so that an exported or deserialized one works too.</summary>
internal static class PipedJob
{
    public static JobRange ToRange(PipelineInput? piped, string topic, int partition, long offset)
    {
        var position = new JobRange { Topic = topic, Partition = partition, Offset = offset };
        return topic == PlannedDelivery.WaitingTopic && piped?.Current?.Properties[nameof(WiberJob.NextRetry)] is { } due
            && InstantTransformationAttribute.TryRead(Argument.Unwrap(due.Value), DateTimeOffset.UtcNow, out DateTimeOffset time)
                ? position with { Id = piped.Find(nameof(WiberJob.Id)) as string, DeliverAt = time }
                : position with { TopicNumber = LanguagePrimitives.ConvertTo<int?>(piped?.Find(nameof(WiberJob.TopicNumber))) };
    }
}
