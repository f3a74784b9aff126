using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Represents a line that a followed job printed, or a remark about its output.</summary>
public sealed record JobLine
{
    internal const string Output = "output";
    internal const string Gap = "gap";
    internal const string Notice = "notice";

    /// <summary>
    /// Gets the kind: <c>output</c> for a printed line, <c>gap</c> where lines are missing, or <c>notice</c> for the start or
    /// failure of an attempt.
    /// </summary>
    public required string Kind { get; init; }

    /// <summary>Gets the attempt number, or 0 if it is unknown.</summary>
    public int Attempt { get; init; }

    /// <summary>Gets the printed line without colors, or the remark.</summary>
    public required string Text { get; init; }

    /// <summary>Returns a printed line as it is, and a remark in brackets.</summary>
    public override string ToString() => Kind == Output ? Text : $"[{Text}]";
}

/// <summary>The next lines of a followed job, and its state.</summary>
internal sealed class JobLinePage
{
    public required QueueJob Job { get; init; }

    public required IReadOnlyList<JobLine> Lines { get; init; }

    /// <summary>The cursor of the next page, or null after the last line of a job that has ended.</summary>
    public string? Next { get; init; }
}

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(JobLinePage))]
[JsonSerializable(typeof(QueueHistory))]
internal sealed partial class FollowJsonContext : JsonSerializerContext;
