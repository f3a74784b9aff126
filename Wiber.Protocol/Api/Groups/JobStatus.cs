namespace Wiber.Protocol.Api.Groups;

/// <summary>The state of a job as shown to users. Unfinished states come first.</summary>
internal enum JobStatus
{
    Waiting,
    Running,
    Cancelling,
    Retrying,
    Postponed,
    Done,
    Dead,
    Cancelled,
    Expired,
    Unknown,
}

/// <summary>Converts between <see cref="JobStatus"/> and its names in the API.</summary>
internal static class JobStatusNames
{
    /// <summary>In the order of <see cref="JobStatus"/>.</summary>
    public static string[] All { get; } = Array.ConvertAll(Enum.GetNames<JobStatus>(), name => name.ToLowerInvariant());

    public static string ToName(this JobStatus status) => All[(int)status];

    /// <summary>Returns null for any other text, such as a state of a later release.</summary>
    public static JobStatus? Parse(string? name) => Array.IndexOf(All, name) is >= 0 and var index ? (JobStatus)index : null;
}
