namespace Wiber.Protocol.Api.Groups;

/// <summary>The job in whose run other jobs are started.</summary>
/// <param name="Name">The job as QUEUE/ID.</param>
/// <param name="WaitsForRun">Whether the new jobs wait until the others of that run have ended.</param>
internal sealed record ParentJob(string Name, bool WaitsForRun)
{
    public string Parameter => $"{(WaitsForRun ? "after" : "parent")}={Uri.EscapeDataString(Name)}";

    public static string NameOf(string queue, string? id) => $"{queue}/{id}";

    /// <summary>Splits QUEUE/ID. Returns null for the name of a schedule or of one of its runs.</summary>
    public static (string Queue, string Id)? Split(string run) =>
        run.Split('/', 2) is [var queue, var id] && !queue.Contains('@', StringComparison.Ordinal) ? (queue, id) : null;
}
