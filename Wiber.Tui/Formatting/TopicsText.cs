using Wiber.Protocol.Text;

namespace Wiber.Tui.Formatting;

/// <summary>One topic as lines of text.</summary>
internal static class TopicText
{
    /// <summary>Its settings and its partitions.</summary>
    public static IEnumerable<string> Of(TopicDescription topic, Palette palette)
    {
        var table = new TextTable(">partition", ">first", ">end", ">messages");
        foreach (PartitionDescription partition in topic.Partitions)
        {
            table.Add(
                Cell.Of(partition.Partition),
                Cell.Of(partition.FirstOffset),
                Cell.Of(partition.EndOffset),
                Cell.Of(CountOrNull(partition.MessageCount)));
        }

        return palette.Wrap(Summarize(topic)).Concat(table.Lines(palette));
    }

    public static long? CountOrNull(long messages) => messages == TopicDescription.UnknownCount ? null : messages;

    private static IEnumerable<string> Summarize(TopicDescription topic)
    {
        string messages = CountOrNull(topic.MessageCount) is { } count ? $"{count} messages, " : "";
        yield return $"topic {topic.Topic}: {messages}kept {Retention(topic)}, "
            + $"payloads up to {Quantity.Bytes(topic.MessageBytesMax)}, acks {topic.Acks}";
        if (topic is { LiveBytes: { } live, DiskBytes: { } disk, ReclaimableBytes: { } reclaimable })
        {
            yield return $"{Quantity.RoughBytes(disk)} on disk per node: {Quantity.RoughBytes(live)} live, "
                + $"{Quantity.RoughBytes(reclaimable)} reclaimable";
        }

        if (topic.HeldBy is { } group)
        {
            yield return $"held back by group {TerminalText.Escape(group)}";
        }

        if (topic.UnclaimedCount > 0)
        {
            yield return $"held back by {topic.UnclaimedCount} {(topic.UnclaimedCount == 1 ? "message" : "messages")} that no group "
                + "receives; start a consumer at the earliest offset, or reset a group past that point";
        }
    }

    /// <summary>What of a topic is kept.</summary>
    public static string Retention(TopicDescription topic)
    {
        const string Compacted = "latest per key";
        if (topic.CleanupPolicy == CleanupPolicies.Compact)
        {
            return Compacted;
        }

        string[] limits =
        [
            .. topic.CleanupPolicy == CleanupPolicies.CompactAndDelete ? [Compacted] : Array.Empty<string>(),
            .. topic.DeleteFinished ? ["until finished"] : Array.Empty<string>(),
            .. topic.RetentionMs > 0 ? [Quantity.Time(topic.RetentionMs)] : Array.Empty<string>(),
            .. topic.RetentionBytes > 0 ? [Quantity.Bytes(topic.RetentionBytes)] : Array.Empty<string>(),
            .. topic.RetentionMessages > 0 ? [$"{topic.RetentionMessages} messages"] : Array.Empty<string>(),
        ];
        return limits.Length == 0 ? "forever" : string.Join(", ", limits);
    }
}

/// <summary>Topics as lines of text.</summary>
internal static class TopicsText
{
    public static IEnumerable<string> Of(IReadOnlyList<TopicDescription> topics, Palette palette)
    {
        string[] sizes = topics.Any(topic => topic.DiskBytes is not null) ? [">live", ">disk", ">reclaimable"] : [];
        var table = new TextTable(["topic", ">partitions", ">messages", "kept", "acks", .. sizes])
        {
            Optional = [">reclaimable", "acks", ">live", ">partitions", "kept"],
        };
        foreach (TopicDescription topic in topics)
        {
            long?[] bytes = [topic.LiveBytes, topic.DiskBytes, topic.ReclaimableBytes];
            table.Add(
            [
                new Cell(topic.Topic),
                topic.Partitions.Count(each => each.Offline) is > 0 and var offline
                    ? new Cell($"{topic.Partitions.Count} ({offline} offline)", Tone.Warning)
                    : Cell.Of(topic.Partitions.Count),
                Cell.Of(TopicText.CountOrNull(topic.MessageCount)),
                new Cell(TopicText.Retention(topic)),
                new Cell(topic.Acks),
                .. bytes.Take(sizes.Length).Select(Cell.OfBytes),
            ]);
        }

        return table.Lines(palette);
    }
}

/// <summary>Consumer groups as lines of text.</summary>
internal static class GroupsText
{
    /// <summary>A group a line.</summary>
    public static IEnumerable<string> Of(IReadOnlyList<GroupSummary> groups, Palette palette)
    {
        var table = new TextTable("group", "state", ">members", ">offsets", ">generation", "kind", ">lag")
        {
            Optional = [">generation", ">offsets", "kind"],
        };
        foreach (GroupSummary group in groups)
        {
            table.Add(
                new Cell(group.Group),
                State(group.Kind == "queue" ? StateOfQueue(group.DisplayState, group.State, palette) : group.DisplayState),
                Cell.Of(group.MemberCount),
                Cell.Of(group.OffsetCount),
                Cell.Of(group.Generation),
                Cell.Of(group.Kind),
                Cell.Of(group.Lag));
        }

        return table.Lines(palette);
    }

    /// <summary>One group: how far it is in each partition, and its members.</summary>
    public static IEnumerable<string> Of(GroupDescription group, Palette palette) =>
        palette.Wrap(Summarize(group, palette)).Concat(ToTables(group, palette));

    /// <summary>Scripts read the state of the group where a terminal says idle or active.</summary>
    private static string StateOfQueue(string status, string state, Palette palette) =>
        palette.Width is null && status is "idle" or "active" ? state : status;

    private static IEnumerable<string> Summarize(GroupDescription group, Palette palette)
    {
        string kind = group.Kind == "kafka" ? ", Kafka clients" : "";
        bool isQueue = group.Jobs is not null;
        yield return $"{(isQueue ? "queue" : "group")} {TerminalText.Escape(group.Group)}: "
            + (isQueue ? StateOfQueue(group.DisplayState, group.State, palette) : group.DisplayState)
            + $", generation {group.Generation}, lag {group.Lag}{kind}";
        if (group.Jobs is { } jobs)
        {
            yield return $"jobs: {jobs.Ready} waiting, {jobs.Running} running, {jobs.Retrying} retrying, "
                + (jobs.Postponed > 0 ? $"{jobs.Postponed} postponed, " : "")
                + $"{jobs.Dead} dead, {jobs.Done} done, {jobs.Cancelled} cancelled"
                + (jobs.MaxRunning is { } limit ? $"; at most {limit} running" : "")
                + (jobs.Full ? "; at the limit of tracked jobs, so later jobs wait until some finish" : "");
        }

        if (group.Expired > 0)
        {
            yield return $"expired: {group.Expired} messages were removed before they were finished";
        }

        if (group.Partitions.Sum(each => each.Blocked) is > 0 and var blocked)
        {
            yield return $"blocked: {blocked} messages wait for an open transaction; see wiber transactions";
        }

        foreach (GroupPartition stuck in group.Partitions.Where(each => each.Stuck))
        {
            yield return $"stuck: {stuck.Topic}[{stuck.Partition}]@{stuck.Offset} keeps failing; the consumer logs the error";
        }
    }

    private static IEnumerable<string> ToTables(GroupDescription group, Palette palette)
    {
        bool isQueue = group.Jobs is not null;
        var partitions = new TextTable("topic", ">partition", ">offset", ">end", ">lag", "member") { Optional = [">end"] };
        foreach (GroupPartition partition in group.Partitions)
        {
            partitions.Add(
                new Cell(partition.Topic),
                Cell.Of(partition.Partition),
                Cell.Of(partition.Offset),
                Cell.Of(partition.Offline ? null : partition.EndOffset),
                new Cell(partition.Offline ? "offline" : $"{partition.Lag}",
                    partition.Lag > 0 || partition.Offline ? Tone.Warning : Tone.Plain),
                new Cell(partition.Member is null ? "-" : partition.Revoking ? $"{partition.Member} (revoking)" : partition.Member));
        }

        var members = new TextTable("member", isQueue ? ">running" : ">partitions", ">timeout", "client", "topics")
        {
            Optional = [">timeout", "topics"],
        };
        foreach (GroupMemberDescription member in group.Members)
        {
            members.Add(
                new Cell(isQueue ? WorkerName.Of(member.Member, member.Client) : member.Member),
                Cell.Of(isQueue ? member.Running : member.PartitionCount),
                new Cell(Quantity.Time(member.SessionTimeoutMs)),
                Cell.Of(member.Client),
                new Cell(string.Join(", ", member.Topics)));
        }

        return group.Members.Count == 0 ? partitions.Lines(palette) : [.. partitions.Lines(palette), "", .. members.Lines(palette)];
    }

    private static Cell State(string state) => new(state, state is "stable" or "empty" or "active" or "idle" ? Tone.Plain : Tone.Warning);
}
