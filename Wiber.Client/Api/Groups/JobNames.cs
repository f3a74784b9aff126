using System.Globalization;
using System.Text.RegularExpressions;
using Wiber.Client.Messages;

namespace Wiber.Client.Api.Groups;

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
    /// Shortens a name to a number of characters, of at least 8. It drops the prefix of a schedule's run, as in <c>…/row-17</c>. If
    /// that is not enough, it drops the middle, or whatever else the name shares with the others.
    /// </summary>
    /// <param name="name">The name.</param>
    /// <param name="width">The maximum length.</param>
    /// <param name="others">The names that are shown with it, which may include it.</param>
    public static string Shorten(string name, int width, IEnumerable<string>? others = null)
    {
        width = Math.Max(width, 8);
        string own = name.Length <= width ? name : WithoutRun(name);
        if (own.Length <= width)
        {
            return own;
        }

        int head = width / 3;
        int tailStart = own.Length - (width - head - 1);
        int differs = (others ?? []).Select(WithoutRun).Where(other => other != own)
            .Select(other => own.AsSpan().CommonPrefixLength(other)).DefaultIfEmpty().Max();
        if (differs < head || differs >= tailStart)
        {
            return $"{Slice(own, 0, head)}{Ellipsis}{Slice(own, tailStart, own.Length)}";
        }

        int start = Math.Max(1, differs - (width / 2));
        return differs < width - 1
            ? $"{Slice(own, 0, width - 1)}{Ellipsis}"
            : $"{Ellipsis}{Slice(own, start, start + width - 2)}{Ellipsis}";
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

    private static string WithoutRun(string name) => RunPrefix().Replace(name, $"{Ellipsis}/");

    /// <summary>Leaves out half of a surrogate pair at either end.</summary>
    private static string Slice(string text, int start, int end) =>
        text[(char.IsLowSurrogate(text[start]) ? start + 1 : start)..(char.IsHighSurrogate(text[end - 1]) ? end - 1 : end)];

    [GeneratedRegex(
        @"^(?<topic>[^\[@/]+)(?:(?:\[(?<partition>[0-9]{1,9})\])?@|/(?<partition>[0-9]{1,9}) @ )(?<offset>[0-9]{1,18})"
        + @"(?:/(?<due>[0-9]{1,11})/(?<id>.+))?$")]
    private static partial Regex Handle();

    [GeneratedRegex("^[^/@]+@[^/]+/(?=.)")]
    private static partial Regex RunPrefix();
}
