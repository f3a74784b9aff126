namespace Wiber.Admin.Publishing;

/// <summary>Collects the duplicates of cancelled jobs, so that a command can publish the other messages before it reports them.</summary>
internal sealed class DroppedDuplicates
{
    private string? _firstId;
    private long _count;
    private bool _isDelayed;

    /// <summary>The error about messages that repeat cancelled jobs, or null.</summary>
    public string? Problem => _count switch
    {
        0 => null,
        _ when _isDelayed => $"a cancelled job has the ID \"{_firstId}\", so the delayed message runs only if the topic has forgotten that ID "
            + "when it is due; cancel the message before you send it again",
        1 => $"the message \"{_firstId}\" will not run, because a cancelled job has its ID",
        _ => $"{_count} messages will not run, because cancelled jobs have their IDs, such as \"{_firstId}\"",
    };

    public void Add(PublishAnswer result)
    {
        if (result.Cancelled)
        {
            _firstId ??= result.Id;
            _count++;
            _isDelayed |= result.Topic == PlannedDelivery.WaitingTopic;
        }
    }

    public void Add(IReadOnlyList<PublishAnswer> results)
    {
        foreach (PublishAnswer result in results is PublishSummary ? [] : results)
        {
            Add(result);
        }
    }
}
