using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Reports consecutive lines that an attempt at a followed job has printed. The leader keeps them in memory only.</summary>
public sealed record PrintedLines
{
    internal const int CountMax = 4_096;

    /// <summary>For all lines together. Even if each character is escaped, they fit into a request.</summary>
    internal const int CharsMax = 64 * 1024;

    /// <summary>Gets the position of the job.</summary>
    public required JobRange Job { get; init; }

    /// <summary>Gets the job's lease. It identifies the attempt, whose number repeats after a postponement or a crash.</summary>
    public required long Lease { get; init; }

    /// <summary>Gets the attempt number, starting at 1.</summary>
    public required int Attempt { get; init; }

    /// <summary>Gets the <see cref="JobAttempt.StartedAt"/> of the attempt's record.</summary>
    public required DateTimeOffset StartedAt { get; init; }

    /// <summary>Gets the number of the first line, starting at 1.</summary>
    public required long First { get; init; }

    /// <summary>Gets up to 4,096 lines, with up to 65,536 characters in total.</summary>
    public required IReadOnlyList<string> Lines { get; init; }

    /// <summary>Gets a value indicating whether the attempt has no further lines.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Ended { get; init; }

    /// <summary>Gets the <see cref="FollowedJob.Watch"/> that the lines are for, or null if they are all that the worker has.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Watch { get; init; }

    /// <summary>The number of the line after these.</summary>
    internal long Next => First + Lines.Count;
}

/// <summary>Identifies a job whose worker must report <see cref="PrintedLines"/>.</summary>
public sealed class FollowedJob
{
    /// <summary>Gets the position of the job.</summary>
    public required JobRange Job { get; init; }

    /// <summary>Gets a number that changes when the leader has lost the lines that were reported earlier.</summary>
    public required long Watch { get; init; }
}
