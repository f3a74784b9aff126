using Wiber.Client.Messages;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Model;

/// <summary>A schedule in the replicated state. Times are microseconds since 1970.</summary>
/// <param name="Name">Its name, which is unique in the cluster.</param>
/// <param name="Definition">What it publishes, and when.</param>
/// <param name="Version">The last command that changed it. Runs keep the version, so they cannot starve a command.</param>
/// <param name="State">Whether it runs.</param>
/// <param name="NextUs">Its next occurrence, as a leader computed it. It has no meaning unless the schedule is active.</param>
/// <param name="LastUs">The timestamp of the last message that it published, or 0.</param>
internal sealed record StoredSchedule(
    string Name, ScheduleDefinition Definition, LogIndex Version, ScheduleState State, long NextUs, long LastUs)
{
    /// <summary>The occurrence after the last one: the start of the year 2400, within the range of Cronos.</summary>
    public const long NeverUs = 13_569_465_600_000_000;

    /// <summary>A schedule that is later than this has missed its occurrence. A failover takes much less.</summary>
    public const long MissedAfterUs = TimeSpan.MicrosecondsPerMinute;

    public bool IsActive => State == ScheduleState.Active;

    /// <summary>The message of the last run, or null. Only kept with <see cref="ScheduleDefinition.SkipsIfUnfinished"/>.</summary>
    public JobId? LastJob { get; init; }

    /// <summary>The occurrences that were skipped because <see cref="LastJob"/> was unfinished.</summary>
    public long SkippedCount { get; init; }

    /// <summary>Newest first. Requires <see cref="ClusterFeature.RecentRuns"/>.</summary>
    public RecentRun[] RecentRuns { get; init; } = [];

    public CalendarTime Next => new(NextUs);

    public RunHistory History { get; init; } = RunHistory.Unknown;

    /// <summary>The ranges whose occurrences must not be published again.</summary>
    public IEnumerable<(long FromUs, long ToUs)> Published => History.Closed.Append((History.SinceUs, NextUs));

    /// <summary>Reads the result of <see cref="Encode"/>; null if it is corrupt.</summary>
    public static StoredSchedule? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var schedule = new StoredSchedule(
            reader.ReadText(),
            ScheduleDefinition.Read(ref reader),
            reader.ReadIndex(),
            (ScheduleState)reader.ReadByte(),
            reader.ReadInt64(),
            reader.ReadInt64());
        if (schedule.Definition.SkipsIfUnfinished)
        {
            schedule = schedule with
            {
                SkippedCount = reader.ReadInt64(),
                LastJob = reader.ReadFlag() ? new JobId(new(reader.ReadInt32(), reader.ReadInt32()), reader.ReadInt64()) : null,
            };
        }

        schedule = reader.IsWhole ? schedule : schedule with { History = RunHistory.Read(ref reader) };
        schedule = reader.IsWhole ? schedule : schedule with { RecentRuns = RecentRun.ReadAll(ref reader) };
        return reader.IsWhole && schedule.Definition.IsValid ? schedule : null;
    }

    public bool IsLate(CalendarTime now) => IsActive && now.Us - NextUs > MissedAfterUs;

    public byte[] Encode() => FieldWriter.Encode(Write);

    private void Write(ref FieldWriter writer)
    {
        writer.Write(Name);
        Definition.Write(ref writer);
        writer.Write(Version);
        writer.Write((byte)State);
        writer.Write(NextUs);
        writer.Write(LastUs);
        if (Definition.SkipsIfUnfinished)
        {
            writer.Write(SkippedCount);
            writer.Write((byte)(LastJob is null ? 0 : 1));
        }

        if (LastJob is { } job)
        {
            writer.Write(job.Partition.Topic);
            writer.Write(job.Partition.Partition);
            writer.Write(job.Offset);
        }

        if (!History.IsUnknown || RecentRuns.Length > 0)
        {
            History.Write(ref writer);
        }

        if (RecentRuns.Length > 0)
        {
            RecentRun.WriteAll(ref writer, RecentRuns);
        }
    }
}

/// <summary>Whether a schedule runs, or why it is paused. The numbers are in the log: never change one.</summary>
internal enum ScheduleState : byte
{
    Active = 0,
    Paused = 1,
    TopicDeleted = 2,
    OwnerRevoked = 3,

    /// <summary>The leader could not publish an occurrence.</summary>
    Failed = 4,
}

/// <summary>The part of a schedule that its creator specifies.</summary>
/// <param name="Cron">The cron expression, or an interval with its start. Only the leader evaluates it, because nodes may have different zone rules.</param>
/// <param name="TimeZone">The IANA or Windows name of its time zone.</param>
/// <param name="Missed">What to publish after downtime.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Batch">The message, as a batch of one.</param>
/// <param name="Owner">The name of the creator's token; empty without tokens.</param>
internal sealed record ScheduleDefinition(string Cron, string TimeZone, MissedRuns Missed, string Topic, byte[] Batch, string Owner)
{
    public const int TextCharsMax = 512;

    /// <summary>All schedules are in memory.</summary>
    public const int BatchBytesMax = 8 * 1024;

    public const int HeadersMax = MessageBatchLimits.WideHeadersMax - RunHeaderCount;

    /// <summary>The headers that a <see cref="Schedules.ScheduledRun"/> adds.</summary>
    private const int RunHeaderCount = 2;

    /// <summary>Shares the byte of <see cref="Missed"/>, so that other schedules keep their encoding.</summary>
    private const byte SkipFlag = 0x80;

    public bool SkipsIfUnfinished { get; init; }

    public bool IsValid => Math.Max(Math.Max(Cron.Length, TimeZone.Length), Owner.Length) <= TextCharsMax
        && Enum.IsDefined(Missed)
        && TopicName.TryValidate(Topic, out _)
        && Batch.Length <= BatchBytesMax
        && MessageBatchValidator.TryValidate(Batch, out _, out _)
        && OpenMessage().Headers.Remaining <= HeadersMax;

    /// <summary>Whether an expression is an interval instead of cron.</summary>
    public static bool IsInterval(string cron) => $"{cron} ".StartsWith("@every ", StringComparison.OrdinalIgnoreCase);

    public static ScheduleDefinition Read(ref FieldReader reader)
    {
        (string cron, string zone, byte policy) = (reader.ReadText(), reader.ReadText(), reader.ReadByte());
        return new ScheduleDefinition(cron, zone, (MissedRuns)(policy & ~SkipFlag), reader.ReadText(), reader.ReadBytes(), reader.ReadText())
        {
            SkipsIfUnfinished = (policy & SkipFlag) != 0,
        };
    }

    public MessageView OpenMessage()
    {
        Invariant.Require(MessageBatchReader.TryOpen(Batch, out MessageBatchReader batch, out _) && batch.MoveNext());
        return batch.Current;
    }

    public bool HasTimesOf(ScheduleDefinition other) => Cron == other.Cron && TimeZone == other.TimeZone;

    public bool HasEffectOf(ScheduleDefinition other) =>
        HasTimesOf(other) && Missed == other.Missed && Topic == other.Topic && SkipsIfUnfinished == other.SkipsIfUnfinished
        && AreEquivalent(OpenMessage(), other.OpenMessage());

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Cron);
        writer.Write(TimeZone);
        writer.Write((byte)((byte)Missed | (SkipsIfUnfinished ? SkipFlag : 0)));
        writer.Write(Topic);
        writer.Write(Batch);
        writer.Write(Owner);
    }

    /// <summary>
    /// Ignores the order of headers and JSON properties, because a hash table has another one in each process, and the types of
    /// the payload, which older clients do not send.
    /// </summary>
    private static bool AreEquivalent(in MessageView left, in MessageView right) =>
        (left.Fields | MessageFields.Headers) == (right.Fields | MessageFields.Headers)
        && left.IsPayloadNull == right.IsPayloadNull && left.Key.SequenceEqual(right.Key)
        && left.Sender.SequenceEqual(right.Sender) && left.Recipient.SequenceEqual(right.Recipient)
        && left.ContentType.SequenceEqual(right.ContentType) && SortHeaders(left.Headers).SequenceEqual(SortHeaders(right.Headers))
        && JsonEquivalence.Holds(left.Payload.ToArray(), right.Payload.ToArray());

    /// <summary>Headers of the same name keep their order, because the last one counts.</summary>
    private static IEnumerable<(string Name, string? Value)> SortHeaders(MessageHeaderReader reader)
    {
        var headers = new List<(string Name, string? Value)>();
        while (reader.MoveNext())
        {
            if (!System.Text.Ascii.Equals(reader.Name, PayloadTypes.Header))
            {
                headers.Add((Convert.ToHexString(reader.Name), reader.IsNull ? null : Convert.ToHexString(reader.Value)));
            }
        }

        return headers.OrderBy(each => each.Name, StringComparer.Ordinal);
    }
}
