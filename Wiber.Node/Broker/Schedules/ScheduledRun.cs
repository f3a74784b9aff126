using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Schedules;

/// <summary>
/// One log entry that both publishes a schedule's message and advances the schedule. Two entries would not do: a failover can
/// separate them, and a topic forgets the id of a message that retention has removed.
/// </summary>
/// <remarks>
/// The entry is a conditional batch. Its expected offset is the complement of the schedule's version, which is below -1 and
/// therefore cannot come from a client. It has no producer, and its sequence field holds the next occurrence.
/// </remarks>
/// <param name="Name">The schedule.</param>
/// <param name="Id">The message id.</param>
/// <param name="Version">The version that the leader read.</param>
/// <param name="NextUs">The occurrence after this one, or <see cref="OnRequest"/>.</param>
internal readonly record struct ScheduledRun(string Name, string Id, LogIndex Version, long NextUs)
{
    /// <summary>Marks an extra run, which leaves the next occurrence as it is.</summary>
    public const long OnRequest = 0;

    private const string NameHeader = "wiber-schedule";
    private const string TimeHeader = "wiber-schedule-time";

    public static bool IsIn(in MessageBatchReader batch) => BatchKinds.Of(batch) == BatchKind.Scheduled;

    public static ScheduledRun Read(MessageBatchReader batch)
    {
        batch.MoveNext();
        string? name = batch.Current.Headers.ToArray() is [.., { Name: NameHeader } header, _] ? header.FindText() : null;
        return new ScheduledRun(
            name ?? "", Encoding.UTF8.GetString(batch.Current.Id), new LogIndex((ulong)~batch.ExpectedOffset!.Value), unchecked((long)batch.Sequence));
    }

    /// <summary>The reason why a topic would reject a schedule's message, or null.</summary>
    public static string? FindProblem(ScheduleDefinition definition, TopicConfig config)
    {
        MessageView message = definition.OpenMessage();
        return message.Payload.Length > config.MessageBytesMax
            ? $"the payload has {message.Payload.Length} bytes, but topic \"{definition.Topic}\" accepts only {config.MessageBytesMax}"
            : config.Compaction is not null && !message.Has(MessageFields.Key)
                ? $"topic \"{definition.Topic}\" is compacted, so the message needs a key"
                : null;
    }

    /// <param name="schedule">The schedule.</param>
    /// <param name="config">The settings of its topic.</param>
    /// <param name="dueUs">The occurrence to publish.</param>
    /// <param name="nextUs">See <see cref="NextUs"/>.</param>
    /// <param name="runId">Replaces the time in the message id.</param>
    /// <param name="choose">Returns the partition of a topic's key; null uses its hash.</param>
    public static Proposal Encode(
        StoredSchedule schedule, TopicConfig config, long dueUs, long nextUs, string? runId = null,
        Func<string, TopicConfig, MessageField, int>? choose = null)
    {
        string time = DateTime.UnixEpoch.AddTicks(dueUs * TimeSpan.TicksPerMicrosecond).ToString("s", CultureInfo.InvariantCulture) + "Z";
        string id = $"{schedule.Name}@{runId ?? time}";
        MessageView message = schedule.Definition.OpenMessage();
        MessageHeader[] headers = [.. message.Headers.ToArray(), new(NameHeader, schedule.Name), new(TimeHeader, time)];
        MessageContent content = StoredContent.With(message, id, headers);
        MessageField key = content.Key.IsPresent ? content.Key : content.Id;
        int partition = choose?.Invoke(schedule.Definition.Topic, config, key) ?? KeyPartition.Of(key, config.Partitions, config.KeyHash);
        var writer = new MessageBatchWriter();
        writer.Begin(schedule.Definition.Topic, partition, sequence: (ulong)nextUs, chosenOutOf: config.Partitions);
        Invariant.Require(writer.TryAdd(content, out _));
        return Proposal.Of(EntryKind.Messages, BatchCondition.Add(writer.Body.Span, ~(long)schedule.Version.Value));
    }

    /// <summary>Records the run. Returns false if the schedule has changed, or has already published this occurrence.</summary>
    public bool TryAdvance(ScheduleTable schedules, LogEntry entry)
    {
        if (schedules.Find(Name) is not { } schedule || schedule.Version != Version || (NextUs != OnRequest && NextUs <= schedule.NextUs))
        {
            return false;
        }

        schedules.Set(Name, schedule with { NextUs = Math.Max(NextUs, schedule.NextUs), LastUs = entry.Header.TimestampUs });
        return true;
    }

    /// <summary>Records where the run's message was stored, after <see cref="TryAdvance"/>.</summary>
    public void NoteStored(ScheduleTable schedules, JobId job, int clusterVersion)
    {
        StoredSchedule schedule = schedules.Find(Name)!;
        schedules.Set(Name, schedule with
        {
            LastJob = schedule.Definition.SkipsIfUnfinished ? job : null,
            RecentRuns = ClusterFeature.RecentRuns.IsIn(clusterVersion)
                ? [new RecentRun(Id, schedule.LastUs, job), .. schedule.RecentRuns.Take(RecentRun.CountMax - 1)]
                : [],
        });
    }
}
