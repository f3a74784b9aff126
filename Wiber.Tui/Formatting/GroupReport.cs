using Wiber.Client;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Formatting;

/// <summary>The output of <c>wiber groups describe</c>: a group and its oldest unfinished message.</summary>
internal sealed record GroupReport(GroupDescription Group, Message? Oldest)
{
    public static async Task<GroupReport> ReadAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        GroupDescription group = await client.GetGroupAsync(name, cancellationToken);
        return new GroupReport(group, await client.FindOldestUnfinishedAsync(group, cancellationToken));
    }

    public string ToJson() =>
        JsonLine.Of(Group, Oldest is null ? null : new OldestDocument(Oldest.Topic, Oldest.Partition, Oldest.Offset, Oldest.Timestamp));

    public IEnumerable<string> ToLines(Palette palette)
    {
        IEnumerable<string> lines = GroupsText.Of(Group, palette);
        if (Oldest is not { Timestamp: { } time })
        {
            return lines;
        }

        string age = Age.Since(time, DateTimeOffset.UtcNow) is { } known
            ? $"{Quantity.RoughTime((long)known.TotalMilliseconds)} old"
            : Age.Unknown;
        return lines.Concat(["", $"oldest unfinished message: {Oldest.Topic}[{Oldest.Partition}]@{Oldest.Offset}, {age}"]);
    }
}
