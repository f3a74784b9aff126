using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>
/// Decides what becomes of the messages of an entry: which topic, which offsets, what is a duplicate. For the applying thread.
/// </summary>
internal sealed partial class BatchApplier(AppliedState state)
{
    /// <summary>
    /// Whether the batches among consecutive entries may look up ids, keys, jobs or the start of a filter block. It disregards
    /// the lookup of a retry's original.
    /// </summary>
    public static bool MayReadStore(IReadOnlyList<LogEntry> entries, AppliedState state)
    {
        // Counts the messages of all partitions, which is an upper bound for each.
        long added = 0;
        foreach (LogEntry entry in entries.Where(entry => entry.Kind == EntryKind.Messages))
        {
            if (!MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
                || BatchKinds.Of(batch) != BatchKind.Plain
                || state.Topics.Find(batch.Topic)?.FindPartition(batch.Partition) is not { TracksKeys: false } partition
                || BlockFilterBuilder.MayReadStore(partition, added += batch.Count)
                || !BatchSummary.TryRead(batch, out BatchSummary summary, out _)
                || summary.HasIds
                || ((summary.Fields & MessageFields.Headers) != 0 && JobStart.MayBeIn(entry.Body.Span)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Applies a messages entry.</summary>
    /// <param name="entry">The entry. It was checked before it was proposed, so damage here stops the node.</param>
    public ApplyOutcome Apply(LogEntry entry)
    {
        if (!MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out MessageBatchError error)
            || !BatchSummary.TryRead(batch, out BatchSummary summary, out error))
        {
            Invariant.Fail($"log entry {entry.Index} contains a message batch that cannot be decoded: {error}");
            return null;
        }

        TopicState? topic = state.Topics.Find(batch.Topic);
        if (topic?.FindPartition(batch.Partition) is not { } partition)
        {
            // Who chose one of the partitions that there were chooses anew where there are fewer by now.
            ApplyStatus refusal = topic is null ? ApplyStatus.UnknownTopic
                : batch.ChosenOutOf > 0 ? ApplyStatus.PartitionsChanged
                : ApplyStatus.UnknownPartition;
            return ApplyOutcome.Refused(entry, refusal, Encoding.ASCII.GetString(batch.Topic), batch.Partition, batch.Count);
        }

        var step = new ApplyStep(entry, topic, partition);
        if (batch.ChosenOutOf > 0 && batch.ChosenOutOf != topic.Partitions.Count)
        {
            return Refuse(step, ApplyStatus.PartitionsChanged, batch.Count);
        }

        if (batch.Numbers is { } numbers)
        {
            if (numbers.TopicMark != 0 && numbers.TopicMark != RecordNumbers.MarkOf(topic.Number))
            {
                return Refuse(step, ApplyStatus.TopicReplaced, batch.Count);
            }

            return ApplyNumbered(step, batch, summary, numbers);
        }

        if (summary.PayloadBytesMax > topic.Config.MessageBytesMax)
        {
            return Refuse(step, ApplyStatus.MessageTooLarge, batch.Count);
        }

        if (!summary.HasAllKeys && topic.Config.Compaction is not null)
        {
            return Refuse(step, ApplyStatus.MissingKey, batch.Count);
        }

        if (ScheduledRun.IsIn(batch))
        {
            return ApplyRun(step, batch, summary);
        }

        if (AcknowledgingBatch.IsIn(batch))
        {
            ApplyOutcome stored = Store(step, batch, summary);
            return stored.With(state.Groups.Apply(
                AcknowledgingBatch.ToCommand(batch, state.Jobs), entry.Index, state.Changes.Groups, entry.Header.TimestampUs));
        }

        if (BatchKinds.Of(batch) == BatchKind.Conditional
            && !(batch.Witness is null ? partition.HasKeyIndex : topic.Partitions.All(each => each.HasKeyIndex)))
        {
            return Refuse(step, ApplyStatus.NotCompacted, batch.Count);
        }

        return batch.ProducerId == 0 ? Store(step, batch, summary) : ApplySequence(step, batch, summary);
    }

    private ApplyOutcome ApplyRun(ApplyStep step, MessageBatchReader batch, BatchSummary summary)
    {
        var run = ScheduledRun.Read(batch);

        // A job can be retried, or a run be requested, after the leader has decided not to skip the occurrence.
        bool overlaps = state.Has(ClusterFeature.JobRows) && run.NextUs != ScheduledRun.OnRequest
            && state.Schedules.Find(run.Name) is { Definition.SkipsIfUnfinished: true } schedule
            && state.Jobs.ListUnfinishedRuns(schedule).Length > 0;
        if (overlaps || !run.TryAdvance(state.Schedules, step.Entry))
        {
            return Refuse(step, ApplyStatus.ScheduleConflict, batch.Count);
        }

        ApplyOutcome outcome = Store(step, batch, summary);
        if (outcome.StoredCount > 0)
        {
            run.NoteStored(state.Schedules, new(new(step.Topic.Number, batch.Partition), outcome.BaseOffset), state.ClusterVersion);
            if (state.Has(ClusterFeature.JobRows))
            {
                state.JobEngine.AddScheduled(state.Schedules.FindRecent(run.Id)!.Value, step.Entry, state.Changes.Groups);
            }
        }

        return outcome;
    }

    private ApplyOutcome ApplySequence(ApplyStep step, MessageBatchReader batch, BatchSummary summary)
    {
        ProducerState producer =
            step.Partition.Producers.Use(step.Partition, batch.ProducerId, step.Entry.Index, out ProducerState? forgotten);
        state.Changes.Note(producer);
        if (forgotten is not null)
        {
            state.Changes.Forget(forgotten);
        }

        SequenceMatch match = producer.Find(batch.Sequence, state.Store, state.Batches, out ProducedBatch original);
        if (batch.ChosenOutOf > 0 && MayBeStoredElsewhere(step.Topic, batch.ProducerId, batch.Sequence))
        {
            return Refuse(step, ApplyStatus.SequenceTooOld, batch.Count);
        }

        switch (match)
        {
            case SequenceMatch.Seen:
                return AnswerRetry(step, batch, summary, original);

            case SequenceMatch.TooOld:
                return Refuse(step, ApplyStatus.SequenceTooOld, batch.Count);

            default:
                ApplyOutcome outcome = Store(step, batch, summary);
                if (!outcome.IsStored && RunLink.IsIn(batch))
                {
                    return outcome;
                }

                int count = outcome.IsStored ? batch.Count : ProducedBatch.Conflict;
                var produced = new ProducedBatch(
                    batch.Sequence, step.Entry.Index, outcome.BaseOffset, count, outcome.StoredCount, summary.Fingerprint);
                producer.Add(produced, state.Batches);
                state.Changes.NoteBatch(producer);
                return outcome;
        }
    }

    /// <summary>
    /// A request whose messages the leader spread over the partitions is spread differently once there are more of them. If any
    /// partition knows its sequence from before, or cannot know it any more, its messages may lie in other partitions.
    /// </summary>
    private bool MayBeStoredElsewhere(TopicState topic, ulong producerId, ulong sequence)
    {
        foreach (PartitionState partition in topic.Partitions)
        {
            // Partitions are in the order in which they were made.
            if (partition.CreatedAt >= topic.PartitionsAddedAt)
            {
                break;
            }

            if (partition.Producers.Find(producerId) is not { } producer)
            {
                continue;
            }

            SequenceMatch match = producer.Find(sequence, state.Store, state.Batches, out ProducedBatch batch);
            if (match == SequenceMatch.TooOld || (match == SequenceMatch.Seen && batch.Index < topic.PartitionsAddedAt))
            {
                return true;
            }
        }

        return false;
    }

    private ApplyOutcome Store(ApplyStep step, MessageBatchReader batch, BatchSummary summary)
    {
        PartitionState partition = step.Partition;
        if (BatchKinds.Of(batch) == BatchKind.Conditional && IsConflict(step, batch, batch.ExpectedOffset!.Value))
        {
            partition.NoteConflict();
            return Refuse(step, ApplyStatus.ConditionFailed, batch.Count);
        }

        ChildPlan? children = RunLink.IsIn(batch) ? PlanChildren(step, batch, step.Entry.Index) : null;
        if (children?.Rejection is { } rejection)
        {
            return Refuse(step, rejection, batch.Count);
        }

        long baseOffset = partition.EndOffset;
        int storedCount = batch.Count;
        MessageOutcome[]? messages = children is not null ? AddChildIds(partition, batch, children, out storedCount)
            : summary.HasIds ? FindDuplicates(partition, batch, baseOffset, out storedCount)
            : null;
        SkippedPositions? skipped = messages is null ? null : SkippedPositions.Of(messages);
        if (partition.TracksKeys)
        {
            state.Keys.Add(partition, step.Entry, batch, skipped, state);
        }

        partition.NoteTimestampLead(
            summary.ClientTimestampUsMax - state.Rewinds.ToCluster(step.Entry.Header.TimestampUs), storedCount, state);
        partition.Append(step.Entry, storedCount, skipped, state);
        if (storedCount > 0)
        {
            var stored = new StoredMessages(baseOffset, storedCount, step.Entry.Header.TimestampUs);
            if (summary.HasFilterValues)
            {
                state.Filters.Add(partition, batch, skipped, stored, state.Changes);
            }
            else
            {
                state.Filters.Add(partition, stored, state.Changes);
            }
        }

        if ((summary.Fields & MessageFields.Headers) != 0 && batch.Numbers is null && state.Has(ClusterFeature.JobRows)
            && state.Jobs.HasQueues && JobStart.MayBeIn(step.Entry.Body.Span))
        {
            NoteArrivals(step, batch, skipped, baseOffset);
        }

        if (children is not null)
        {
            state.JobEngine.AddChildren(children, state.Schedules.FindRecent(children.Link.Id), step.Entry, state.Changes.Groups);
        }
        else if (summary.HasIds && batch.Numbers is null && state.Jobs.HasRuns)
        {
            NotePrefixed(step, batch, skipped, baseOffset);
        }

        return ApplyOutcome.Stored(step.Entry, partition, batch.Count, baseOffset, storedCount, messages);
    }

    /// <summary>A queue must know a delayed job or a copy before it scans that far, because no worker may be scanning.</summary>
    private void NoteArrivals(ApplyStep step, MessageBatchReader batch, SkippedPositions? skipped, long offset)
    {
        var arrivals = new List<JobArrival>();
        var partition = new TopicPartition(step.Topic.Number, step.Partition.Partition);
        while (batch.MoveNext())
        {
            if (skipped?.Contains(batch.Position) == true)
            {
                continue;
            }

            var id = new JobId(partition, offset++);
            var start = JobStart.Read(batch.Current, step.Topic.Name, id);
            if (start is { DueUs: > 0 } or { Original: not null })
            {
                int bytes = batch.CurrentRange.GetOffsetAndLength(step.Entry.Body.Length).Length;
                arrivals.Add(JobArrival.Of(batch.Current, id, bytes, start));
            }
        }

        if (arrivals.Count > 0)
        {
            state.JobEngine.OnStored(step.Topic.Number, arrivals, step.Entry, state.Changes.Groups);
        }
    }

    /// <summary>A known id takes precedence, because a retry would otherwise conflict with its own first attempt.</summary>
    private bool IsConflict(ApplyStep step, MessageBatchReader batch, long expectedOffset)
    {
        batch.MoveNext();
        MessageView message = batch.Current;
        bool matches = state.Keys.Matches(step.Partition, message.Key, expectedOffset);
        if (batch.Witness is { } witness)
        {
            List<KeyPlace> latest = step.Topic.Partitions.Count > 1 ? state.Keys.FindAll(step.Topic.Partitions, message.Key) : [];
            matches = latest.Exists(each => each.Partition != step.Partition.Partition) ? witness == KeyWitness.Of(latest) : matches;
        }
        else if (matches && expectedOffset < 0 && batch.ChosenOutOf > 0
            && step.Topic.PartitionsAddedAt > step.Topic.Partitions[0].CreatedAt
            && state.Keys.FindLatest(step.Partition, message.Key) is null)
        {
            // The key may have its value in the partition that it was assigned to before partitions were added.
            foreach (PartitionState other in step.Topic.Partitions)
            {
                matches &= state.Keys.Matches(other, message.Key, expectedOffset);
            }
        }

        return !matches && (message.Id.IsEmpty || !TryFindId(step.Topic.Number, message.Id, out _));
    }

    /// <summary>Gives out offsets message by message; returns nothing if no message is a duplicate.</summary>
    private MessageOutcome[]? FindDuplicates(
        PartitionState partition, MessageBatchReader batch, long baseOffset, out int storedCount)
    {
        MessageOutcome[]? messages = null;
        storedCount = 0;
        ReadOnlySpan<bool> skipsStore = state.Ids.ProbeStore(partition.Topic, batch);
        while (batch.MoveNext())
        {
            ReadOnlySpan<byte> id = batch.Current.Id;
            if (!id.IsEmpty && TryFindId(partition.Topic, id, out MessagePlace original, skipsStore[batch.Position]))
            {
                messages ??= NoDuplicatesBefore(batch.Position, batch.Count, partition.Partition, baseOffset);
                messages[batch.Position] = new MessageOutcome(original.Partition, original.Offset, true);
                continue;
            }

            long offset = baseOffset + storedCount;
            storedCount++;
            if (!id.IsEmpty)
            {
                AddId(partition, batch.Current, offset);
            }

            if (messages is not null)
            {
                messages[batch.Position] = new MessageOutcome(partition.Partition, offset, false);
            }
        }

        return messages;
    }

    /// <summary>Only a compacted topic pays for parsing JSON, because its ids routinely outlive their messages.</summary>
    private void AddId(PartitionState partition, in MessageView message, long offset)
    {
        int checksum = 0;
        if (state.Has(ClusterFeature.IdChecksums))
        {
            checksum = partition.IsCompacted
                ? PayloadChecksum.OfContent(message.Payload, message.IsPayloadNull)
                : PayloadChecksum.OfBytes(message.Payload, message.IsPayloadNull);
        }

        state.Ids.Add(partition.Topic, message.Id, new MessagePlace(partition.Partition, checksum, offset));
    }

    /// <summary>
    /// Where the message with an id is. Of one that was removed the id may still be known on this node and forgotten on another,
    /// so it counts as unknown.
    /// </summary>
    private bool TryFindId(int topic, ReadOnlySpan<byte> id, out MessagePlace place, bool skipsStore = false)
    {
        if (!state.Ids.TryFind(topic, id, out place, skipsStore))
        {
            return false;
        }

        PartitionState? partition = state.Topics.Find(topic)?.FindPartition(place.Partition);
        Invariant.Require(partition is not null);
        return partition.RemembersId(place.Offset);
    }

    private static MessageOutcome[] NoDuplicatesBefore(int position, int count, int partition, long baseOffset)
    {
        var messages = new MessageOutcome[count];
        for (int before = 0; before < position; before++)
        {
            messages[before] = new MessageOutcome(partition, baseOffset + before, false);
        }

        return messages;
    }

    /// <summary>
    /// Gives the offsets of the first time: those that the original entry stored follow from its base offset; those that it
    /// skipped were duplicates by id, and the retry carries the same ids. If which ones it skipped, or where the message with
    /// such an id was, is gone with the log, then the offsets cannot be told any more.
    /// </summary>
    private ApplyOutcome AnswerRetry(ApplyStep step, MessageBatchReader batch, BatchSummary summary, ProducedBatch original)
    {
        int count = batch.Count;
        if (original.Count == ProducedBatch.Conflict && original.Fingerprint == summary.Fingerprint)
        {
            return Refuse(step, ApplyStatus.ConditionFailed, count);
        }

        if (original.Count != count || original.Fingerprint != summary.Fingerprint)
        {
            return Refuse(step, ApplyStatus.SequenceReused, count);
        }

        PartitionState partition = step.Partition;
        SkippedPositions? skipped = null;
        if (original.StoredCount < count)
        {
            skipped = partition.FindSkipped(original.Index);
            if (skipped is null)
            {
                return Refuse(step, ApplyStatus.SequenceTooOld, count);
            }
        }

        var messages = new MessageOutcome[count];
        long nextStored = original.BaseOffset;
        MessageOutcome[] children =
            skipped is not null && RunLink.IsIn(batch) ? PlanChildren(step, batch, original.Index).Outcomes : [];
        while (batch.MoveNext())
        {
            if (skipped is null || !skipped.Contains(batch.Position))
            {
                messages[batch.Position] = new MessageOutcome(partition.Partition, nextStored++, true);
            }
            else if (children.ElementAtOrDefault(batch.Position) is { Duplicate: true } child)
            {
                messages[batch.Position] = child;
            }
            else if (TryFindId(partition.Topic, batch.Current.Id, out MessagePlace place))
            {
                messages[batch.Position] = new MessageOutcome(place.Partition, place.Offset, true);
            }
            else
            {
                return Refuse(step, ApplyStatus.SequenceTooOld, count);
            }
        }

        partition.Append(step.Entry, 0, SkippedPositions.All, state);
        return ApplyOutcome.Duplicate(step.Entry, partition, original.Index, messages);
    }

    private ApplyOutcome Refuse(ApplyStep step, ApplyStatus status, int count)
    {
        step.Partition.Append(step.Entry, 0, SkippedPositions.All, state);
        return ApplyOutcome.Refused(step.Entry, status, step.Partition, count);
    }

    /// <summary>What every step of applying one entry needs.</summary>
    private readonly record struct ApplyStep(LogEntry Entry, TopicState Topic, PartitionState Partition);
}

/// <summary>What one pass over a batch finds out before anything is changed.</summary>
/// <param name="Fields">All fields that some message has.</param>
/// <param name="PayloadBytesMax">Bytes of the largest payload.</param>
/// <param name="Fingerprint">
/// For a batch of a producer that numbers its batches, a checksum of its messages, to tell a retry from other messages under the
/// same sequence. The client timestamp and headers are not in it: a retry may bring new ones.
/// </param>
/// <param name="HasAllKeys">Whether every message has a key.</param>
internal readonly record struct BatchSummary(MessageFields Fields, int PayloadBytesMax, uint Fingerprint, bool HasAllKeys)
{
    private const MessageFields FilterFields =
        MessageFields.Key | MessageFields.Sender | MessageFields.Recipient | MessageFields.Headers;

    /// <summary>The highest timestamp that a producer has set, or 0.</summary>
    public long ClientTimestampUsMax { get; private init; }

    /// <summary>Some message has an id of its own.</summary>
    public bool HasIds => (Fields & MessageFields.Id) != 0;

    /// <summary>Some message has a value that readers can filter by.</summary>
    public bool HasFilterValues => (Fields & FilterFields) != 0;

    /// <summary>Reads the whole batch. False if it is damaged, with the reason.</summary>
    public static bool TryRead(MessageBatchReader batch, out BatchSummary summary, out MessageBatchError error)
    {
        bool hasSequence = batch.ProducerId != 0 && batch.Numbers is null;
        MessageFields fields = MessageFields.None;
        MessageFields common = MessageFields.Key;
        int payloadBytesMax = 0;
        long timestampUsMax = 0;
        uint fingerprint = batch.ExpectedOffset is { } expected ? BitOperations.Crc32C(0, unchecked((ulong)expected)) : uint.MaxValue;
        while (batch.MoveNext())
        {
            MessageView message = batch.Current;
            fields |= message.Fields;
            common &= message.Fields;
            payloadBytesMax = Math.Max(payloadBytesMax, message.Payload.Length);
            timestampUsMax = Math.Max(timestampUsMax, message.ClientTimestampUs ?? 0);
            if (hasSequence)
            {
                fingerprint = Add(fingerprint, message.Id);
                fingerprint = Add(fingerprint, message.Key);
                fingerprint = Add(fingerprint, message.Sender);
                fingerprint = Add(fingerprint, message.Recipient);
                fingerprint = Add(fingerprint, message.ContentType);
                fingerprint = Add(fingerprint, message.Payload);
            }
        }

        summary = new BatchSummary(fields, payloadBytesMax, ~fingerprint, common == MessageFields.Key)
        {
            ClientTimestampUsMax = timestampUsMax,
        };
        error = batch.Error;
        return error == MessageBatchError.None;
    }

    private static uint Add(uint fingerprint, ReadOnlySpan<byte> field)
    {
        // The length too, so that moving a byte from one field to the next makes a difference.
        Span<byte> length = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, field.Length);
        return Crc32C.Update(Crc32C.Update(fingerprint, length), field);
    }
}
