using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api;

/// <summary>Counts the messages whose ID is not available, so that one error reports them after the others are stored.</summary>
internal sealed class IdConflicts
{
    private long _count;
    private string? _firstId;
    private string? _notQueuedId;

    /// <summary>The error about these messages, or null.</summary>
    public string? Problem => Describe("KeepFirst (-KeepFirst in PowerShell, --keep-first in the CLI)");

    /// <summary>The error about these messages if they have a parent, or null.</summary>
    public string? ChildProblem => _count == 0 ? null
        : (_count == 1
            ? $"1 job is not started, because its ID \"{_firstId}\" belongs to a job with another payload or other headers"
            : $"{_count} jobs are not started, because their IDs, such as \"{_firstId}\", belong to jobs with other payloads or headers")
        + ": two items have the same ID, or the input changed between two attempts; "
        + "correct the input, cancel this run, and start a new one";

    public static string DescribeNotQueued(string id) =>
        $"the ID {id} belongs to an earlier message, which the queue will not run; start the job with a new ID";

    /// <summary>Returns the error of a request that has a conflict, or null.</summary>
    public static WiberApiException? FindError(IReadOnlyList<OutgoingMessage> messages, IReadOnlyList<PublishAnswer> results)
    {
        var conflicts = new IdConflicts();
        conflicts.Add(messages, results);
        return conflicts.Problem is { } problem
            ? new WiberApiException(WiberErrorCodes.IdConflict, 409, problem)
            {
                Results = results,
                MayBeStored = conflicts._count < results.Count,
            }
            : null;
    }

    /// <summary>Returns the error with a front end's name of the option that keeps the first message, or null.</summary>
    public string? Describe(string option)
    {
        if (_count == 0)
        {
            return null;
        }

        if (_notQueuedId is not null)
        {
            string all = _count == 1 ? "" : $"{_count} jobs are not started, because their IDs are in use; ";
            return all + DescribeNotQueued($"\"{_notQueuedId}\"");
        }

        string cause = _count == 1
            ? $"1 message is not stored, because its ID \"{_firstId}\" belongs to an earlier message with another payload"
            : $"{_count} messages are not stored, because their IDs, such as \"{_firstId}\", belong to earlier messages with other payloads";
        return $"{cause}; use a new ID, or keep the earlier message with {option}";
    }

    public void Add(string? id, bool isNotQueued = false)
    {
        _notQueuedId ??= isNotQueued ? TerminalText.Escape(id ?? "") : null;
        _firstId ??= TerminalText.Escape(id ?? "");
        _count++;
    }

    public void Add(IReadOnlyList<OutgoingMessage> messages, IReadOnlyList<PublishAnswer> results)
    {
        // A summary has no duplicates, and would allocate every result.
        for (int i = 0; results is not PublishSummary && i < results.Count; i++)
        {
            if (results[i].NotQueued || (results[i].PayloadDiffers && !messages[i].KeepFirst))
            {
                Add(results[i].Id, results[i].NotQueued);
            }
        }
    }
}
