using Wiber.Client.Api;
using Wiber.Client.Text;

namespace Wiber.Client.Publishing;

/// <summary>Collects the duplicates whose work is not done, so that a command can publish the other messages before it reports them.</summary>
internal sealed class DroppedDuplicates
{
    private string? _firstId;
    private long _count;
    private bool _isDelayed;
    private string? _firstDifferentId;

    /// <summary>The number of messages whose ID belongs to another payload.</summary>
    public long DifferentCount { get; private set; }

    /// <summary>The warning about those messages, or null.</summary>
    public string? Warning => DifferentCount switch
    {
        0 => null,
        1 => $"1 message is discarded, because its ID \"{_firstDifferentId}\" belongs to an earlier message with another payload",
        _ => $"{DifferentCount} messages are discarded, because their IDs, such as \"{_firstDifferentId}\", belong to earlier messages "
            + "with other payloads",
    };

    /// <summary>
    /// The error about those messages if they have a parent, because a run must not omit a job silently; or null.
    /// </summary>
    public string? ChildProblem => DifferentCount == 0 ? null
        : (DifferentCount == 1
            ? $"1 job is not started, because its ID \"{_firstDifferentId}\" belongs to a job with another payload"
            : $"{DifferentCount} jobs are not started, because their IDs, such as \"{_firstDifferentId}\", belong to jobs with "
                + "other payloads")
        + ": two items have the same ID, or the input changed between two attempts; "
        + "correct the input, cancel this run, and start a new one";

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
        else if (result.PayloadDiffers)
        {
            _firstDifferentId ??= TerminalText.Escape(result.Id ?? "");
            DifferentCount++;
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
