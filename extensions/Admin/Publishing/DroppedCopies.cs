using Wiber.Protocol.Text;

namespace Wiber.Admin.Publishing;

/// <summary>
/// Collects the copies of stored messages that had no effect, because the topic remembers the ID of a deleted or superseded message.
/// An import that resumes also repeats the old values of a key, so only the last copy of each key counts.
/// </summary>
internal sealed class DroppedCopies
{
    private readonly Dictionary<(string Topic, string Key), string?> _superseded = [];
    private string? _firstDeletedId;
    private long _deletedCount;

    /// <summary>Whether a copy that is stored can still replace an earlier one.</summary>
    public bool HasSuperseded => _superseded.Count > 0;

    /// <summary>The error about these copies, or null.</summary>
    public string? Problem
    {
        get
        {
            long count = _deletedCount + _superseded.Count;
            string id = TerminalText.Escape(_firstDeletedId ?? _superseded.Values.FirstOrDefault() ?? "");
            return count switch
            {
                0 => null,
                1 => $"1 copy is not stored, because its ID \"{id}\" belongs to a message that was deleted or superseded",
                _ => $"{count} copies are not stored, because their IDs, such as \"{id}\", belong to messages that were deleted or superseded",
            };
        }
    }

    /// <param name="result">The result of a copy.</param>
    /// <param name="key">Its key, as a string or as bytes.</param>
    public void Add(PublishAnswer result, object? key)
    {
        (string, string) entry = (result.Topic, key is byte[] bytes ? Convert.ToBase64String(bytes) : $"{key}");
        _superseded.Remove(entry);

        // A conflict has its own error, and a delayed message is deleted when it is delivered.
        if (!result.Duplicate || result.PayloadDiffers || result.Topic == PlannedDelivery.WaitingTopic)
        {
            return;
        }

        if (result.Superseded)
        {
            _superseded.Add(entry, result.Id);
        }
        else if (result.Timestamp is null)
        {
            _firstDeletedId ??= result.Id;
            _deletedCount++;
        }
    }
}
