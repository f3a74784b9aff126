using System.Globalization;
using System.Text.RegularExpressions;
using Wiber.Client.Api.Groups;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>A job on the command line: TOPIC[PARTITION]@OFFSET. A delayed message continues with /DUE/ID, where DUE is Unix time.</summary>
internal static partial class JobPosition
{
    /// <summary>Omits partition 0, because shells expand square brackets.</summary>
    public static string Format(JobRange job) =>
        string.Create(CultureInfo.InvariantCulture, $"{job.Topic}{(job.Partition == 0 ? "" : $"[{job.Partition}]")}@{job.Offset}")
        + (job is { DeliverAt: { } due, Id: { } id } ? $"/{due.ToUnixTimeSeconds()}/{Uri.EscapeDataString(id)}" : "");

    /// <exception cref="CommandException">The text is not a position.</exception>
    public static JobRange Parse(string text) => Pattern().Match(text) is { Success: true, Groups: var parts }
        ? new JobRange
        {
            Topic = parts[1].Value,
            Partition = int.Parse($"0{parts[2]}", null),
            Offset = long.Parse(parts[3].Value, null),
            DeliverAt = parts[4].Success ? DateTimeOffset.FromUnixTimeSeconds(long.Parse(parts[4].Value, null)) : null,
            Id = parts[5].Success ? Uri.UnescapeDataString(parts[5].Value) : null,
        }
        : throw new CommandException(
            ExitCode.Usage, $"JOB must be a position such as videos[0]@41 or videos@41, not \"{text}\"; for a message ID, use --id");

    [GeneratedRegex(@"^([^\[@]+)(?:\[([0-9]{1,9})\])?@([0-9]{1,18})(?:/([0-9]{1,11})/(.+))?$")]
    private static partial Regex Pattern();
}
