using System.Text.Json;

namespace Wiber.Client.Api.Groups;

/// <summary>Describes an attempt at a job, as its worker recorded it with the output.</summary>
public sealed record JobAttempt
{
    /// <summary>The header of stored output that has this record as JSON.</summary>
    internal const string Header = "wiber-attempt";

    internal const int HostCharsMax = 255;

    /// <summary>Over 30 years, and within the range of <see cref="TimeSpan"/>.</summary>
    internal const long DurationMsMax = 1L << 40;

    /// <summary>Gets the attempt number, starting at 1.</summary>
    public required int Number { get; init; }

    /// <summary>Gets when the attempt started, by the worker's clock.</summary>
    public required DateTimeOffset StartedAt { get; init; }

    /// <summary>Gets the duration in milliseconds.</summary>
    public required long DurationMs { get; init; }

    /// <summary>Gets the name of the worker's host.</summary>
    public required string Host { get; init; }

    /// <summary>Gets the process ID of the worker.</summary>
    public required int ProcessId { get; init; }

    /// <summary>Gets a value indicating whether the attempt had failed or was cancelled when it was recorded.</summary>
    public bool Failed { get; init; }

    internal bool IsValid => this is { Number: > 0, DurationMs: >= 0 and <= DurationMsMax, Host.Length: <= HostCharsMax };

    /// <summary>Returns null for a missing or invalid header, because any producer can write to the output topic.</summary>
    internal static JobAttempt? Parse(string? header)
    {
        try
        {
            return header is not null && JsonSerializer.Deserialize(header, WiberJsonContext.Default.JobAttempt) is { IsValid: true } attempt
                ? attempt
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether the job has since succeeded on a worker that keeps no output.</summary>
    internal bool IsObsolete(JobStatus? status) => Failed && status == JobStatus.Done;
}
