using System.Globalization;
using System.Text.RegularExpressions;
using Wiber.Protocol.Messages;

namespace Wiber.Protocol.Api.Groups;

/// <summary>
/// Names a job for people: by the ID that its caller assigned, or else by its handle. <c>JobLookup</c> finds a job by any such name.
/// Names are not escaped.
/// </summary>
internal static partial class JobNames
{
    public const char Ellipsis = '…';

    public static string Of(QueueJob job) => Of(job.Id, job.ToRange());

    public static string Of(Message job) => Of(job.Id, new JobRange { Topic = job.Topic, Partition = job.Partition, Offset = job.Offset });

    /// <summary>An ID that reads as a handle could select another job, so it is not a name.</summary>
    public static string Of(string? id, JobRange job) =>
        string.IsNullOrEmpty(id) || DefaultMessageId.IsMatch(id) || ParseHandle(id) is not null ? HandleOf(job) : id;

    /// <summary>
    /// Returns TOPIC[PARTITION]@OFFSET, without partition 0, because shells expand square brackets. A delayed message continues with
    /// /DUE/ID, where DUE is Unix time.
    /// </summary>
    public static string HandleOf(JobRange job) =>
        string.Create(CultureInfo.InvariantCulture, $"{job.Topic}{(job.Partition == 0 ? "" : $"[{job.Partition}]")}@{job.Offset}")
        + (job is { DeliverAt: { } due, Id: { } id } ? $"/{due.ToUnixTimeSeconds()}/{Uri.EscapeDataString(id)}" : "");

    /// <summary>Parses a handle, also as <c>videos[0]@41</c> or <c>videos/0 @ 41</c>. Returns null for any other text.</summary>
    public static JobRange? ParseHandle(string text) => Handle().Match(text) is { Success: true, Groups: var parts }
        ? new JobRange
        {
            Topic = parts["topic"].Value,
            Partition = int.Parse($"0{parts["partition"]}", CultureInfo.InvariantCulture),
            Offset = long.Parse(parts["offset"].Value, CultureInfo.InvariantCulture),
            DeliverAt = parts["due"].Success
                ? DateTimeOffset.FromUnixTimeSeconds(long.Parse(parts["due"].Value, CultureInfo.InvariantCulture))
                : null,
            Id = parts["id"].Success ? Uri.UnescapeDataString(parts["id"].Value) : null,
        }
        : null;

    /// <summary>
    /// Shortens the name of a job or a run to a number of characters, of at least 8. Of a schedule's run it keeps the day and the
    /// time, as in <c>…03-10T02:00…/row-17</c>, and of any other name both ends. If the result also matches another name, it keeps the
    /// parts in which they differ.
    /// </summary>
    /// <param name="name">The name.</param>
    /// <param name="width">The maximum length.</param>
    /// <param name="others">The names that are shown with it, which may include it.</param>
    public static string Shorten(string name, int width, IEnumerable<string>? others = null)
    {
        width = Math.Max(width, 8);
        if (name.Length <= width)
        {
            return name;
        }

        var differences = new List<int>();
        string shortened = NameExcerpt.Of(name, width, differences);
        while (others?.Where(other => other != name && Matches(shortened, other))
            .Select(other => Math.Min(name.AsSpan().CommonPrefixLength(other), name.Length - 1))
            .Except(differences).DefaultIfEmpty(-1).Max() is >= 0 and var difference)
        {
            differences.Add(difference);
            shortened = NameExcerpt.Of(name, width, differences);
        }

        return shortened;
    }

    /// <summary>Whether a name can be shortened to a text, in which each ellipsis stands for any characters.</summary>
    public static bool Matches(string shortened, string name)
    {
        string[] parts = shortened.Split(Ellipsis);
        ReadOnlySpan<char> rest = name;
        if (parts.Length == 1 || !rest.StartsWith(parts[0], StringComparison.Ordinal))
        {
            return shortened == name;
        }

        rest = rest[parts[0].Length..];
        foreach (string part in parts[1..^1])
        {
            int index = rest.IndexOf(part, StringComparison.Ordinal);
            if (index < 0)
            {
                return false;
            }

            rest = rest[(index + part.Length)..];
        }

        return rest.EndsWith(parts[^1], StringComparison.Ordinal);
    }

    [GeneratedRegex(
        @"^(?<topic>[^\[@/]+)(?:(?:\[(?<partition>[0-9]{1,9})\])?@|/(?<partition>[0-9]{1,9}) @ )(?<offset>[0-9]{1,18})"
        + @"(?:/(?<due>[0-9]{1,11})/(?<id>.+))?$")]
    private static partial Regex Handle();
}
