using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Problem = Wiber.Node.Api.Problems.Problem;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// Brings messages into the log, whatever protocol they came by. A topic that does not exist is made first, if the cluster's
/// configuration has that.
/// </summary>
internal sealed partial class Publisher(
    MessageBroker broker, LiveSettings settings, AdmissionControl admission, LogProposer proposer, ReadGate gate, DelayedDelivery delays)
{
    private readonly Func<CalendarTime> _calendar = () => delays.Now;
    private uint _nextKeyless;

    /// <summary>What a topic is like, or, if it is not there, what it would be like if it were made by itself.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="aborted">Ends the waiting.</param>
    /// <exception cref="ProblemException">It does not exist and is not made by itself.</exception>
    public async ValueTask<TopicConfig> ForeseeAsync(string name, CancellationToken aborted) =>
        (broker.FindDestination(name) ?? await ConfirmTopicAsync(name, aborted))?.Config ?? Made(name);

    /// <summary>The topic, made if need be.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="caller">The client that needs it. The end of its HTTP request ends the waiting.</param>
    /// <param name="partitions">How many it gets if it is made; by default what the configuration says.</param>
    /// <exception cref="ProblemException">It does not exist and is not made by itself, or could not be made.</exception>
    public async ValueTask<TopicDescription> FindTopicAsync(string name, Caller caller, int? partitions = null)
    {
        if (broker.FindDestination(name) is { } known)
        {
            if (NeedsAppliedTerm(known))
            {
                await gate.ConfirmTermAsync(caller.Request?.HttpContext.RequestAborted ?? CancellationToken.None);
            }

            return known;
        }

        if (!settings.Topics.AutoCreate)
        {
            return (await ConfirmTopicAsync(name, caller.Request?.HttpContext.RequestAborted ?? CancellationToken.None))!;
        }

        return await CreateTopicAsync(new CreateTopic(name, Made(name, partitions)), caller);
    }

    /// <summary>An empty request for a topic.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition that the client wants; none lets the node choose.</param>
    /// <param name="identity">The producer and its number of the request, or nothing.</param>
    /// <param name="holdsJobs">Whether the messages are jobs of the topic's queue.</param>
    /// <param name="parent">The parent of those jobs, or null.</param>
    /// <exception cref="ProblemException">The topic has no such partition.</exception>
    public RoutedBatch Begin(
        TopicDescription topic, int? partition, (ulong ProducerId, ulong Sequence)? identity, bool holdsJobs = false,
        JobParent? parent = null) =>
        new(topic.Name, Route(topic, partition, identity?.Sequence), identity, topic.Config.MessageBytesMax)
        {
            Calendar = _calendar,
            Parent = parent,
            DelaysInPlace = holdsJobs,
        };

    /// <summary>Assigns an encoded message to its partition and admits it.</summary>
    /// <param name="caller">Its sender.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="batch">A batch of one message.</param>
    /// <param name="hasPartition">Whether its partition is the client's choice.</param>
    /// <exception cref="ProblemException">It is none, or not for this topic.</exception>
    public PlacedMessage Place(in Caller caller, TopicDescription topic, ReadOnlySpan<byte> batch, bool hasPartition)
    {
        if (!MessageBatchValidator.TryValidate(batch, out MessageBatchProblem problem, out int payloadBytes))
        {
            throw new ProblemException(
                PublishProblems.Of(problem with { Position = MessageBatchProblem.WholeBatch }, topic.Config.MessageBytesMax));
        }

        MessageBatchReader.TryOpen(batch, out MessageBatchReader reader, out _);
        if (reader.Count != 1 || reader.ChosenOutOf > 0)
        {
            throw new ProblemException(Problem.InvalidMessage(
                $"the batch in a publish frame must contain exactly one message (this one has {reader.Count}), "
                + "and must not be copied from the response to a filtered fetch; encode each message as a new batch"));
        }

        PublishProblems.RequireOwnNumber(reader);
        reader.MoveNext();
        PartitionRoute route = Route(
            topic, hasPartition ? reader.Partition : null, reader.ProducerId == 0 ? null : reader.Sequence);
        MessageView message = reader.Current;
        int partition = route.Of(message.Has(MessageFields.Key) ? message.Key : default(MessageField));
        int bodyBytes = batch.Length + (hasPartition ? 0 : PartitionChoice.AddedBytes);
        byte[] record = LogEntry.AllocateRecord(bodyBytes);
        Span<byte> body = record.AsSpan(LogRecordHeader.Bytes, bodyBytes);
        if (hasPartition)
        {
            batch.CopyTo(body);
        }
        else
        {
            PartitionChoice.Write(batch, body, partition, route.Partitions);
        }

        var encoded = new EncodedBatch(new Proposal(EntryKind.Messages, record, bodyBytes, Crc32C.Compute(body)), payloadBytes);
        var admitted = AdmittedBatch.Admit(admission, caller, topic, encoded);
        RequireNoWaitingConflict(topic.Name, body);
        if (topic.Config.FollowsKeys)
        {
            RequireKeyPartitions(topic.Name, [admitted.Proposal]);
        }

        return new PlacedMessage(partition, admitted);
    }

    private PartitionRoute Route(TopicDescription topic, int? partition, ulong? sequence)
    {
        int partitions = topic.Partitions.Count;
        if (partition >= partitions)
        {
            // Admission cannot see this partition if the message is delayed, because it waits in another topic.
            throw new ProblemException(Problem.UnknownPartition(topic.Name, partition.Value));
        }

        // A retry must go where the first try went.
        ulong turn = sequence ?? Interlocked.Increment(ref _nextKeyless);
        return new PartitionRoute(partitions, partition, (int)(turn % (ulong)partitions))
        {
            KeyHash = topic.Config.KeyHash,
            Follow = topic.Config.FollowsKeys ? Follow(topic, new KeyRouter(broker)) : null,
        };

        static Func<MessageField, int> Follow(TopicDescription topic, KeyRouter keys) => key => keys.Choose(topic.Name, topic.Config, key);
    }

    /// <summary>Stores one message on the disks of a majority, whatever acks its topic has.</summary>
    /// <param name="caller">Its sender.</param>
    /// <param name="topic">Its topic.</param>
    /// <param name="message">The message.</param>
    /// <param name="partition">The partition that the client wants; none lets the node choose.</param>
    /// <exception cref="ProblemException">It cannot be stored.</exception>
    public Task<PublishResult> StoreAsync(in Caller caller, TopicDescription topic, in MessageContent message, int? partition = null)
    {
        RoutedBatch batch = Begin(topic, partition, identity: null);
        batch.Add(message);
        return StoreAsync(caller, topic, batch, ProposalAcks.Quorum);
    }

    /// <summary>Stores the messages of a request, as safely as it asks.</summary>
    /// <param name="caller">Their sender.</param>
    /// <param name="topic">Their topic.</param>
    /// <param name="batch">At least one message. It is used up.</param>
    /// <param name="acks">What to wait for.</param>
    /// <param name="continuesInline">See <see cref="PendingProposal.ContinuesInline"/>.</param>
    /// <exception cref="ProblemException">They are rejected.</exception>
    public Task<PublishResult> StoreAsync(
        in Caller caller, TopicDescription topic, RoutedBatch batch, ProposalAcks acks, bool continuesInline = false)
    {
        if (batch.HasDelayed)
        {
            return StoreDelayedAsync(caller, topic, batch);
        }

        // Outdated values are found only after the commit.
        acks = topic.Config.FollowsKeys ? ProposalAcks.Quorum : acks;
        for (int part = 0; part < batch.Parts.Count && acks == ProposalAcks.Leader; part++)
        {
            acks = MustCompare(topic.Name, acks, batch.Parts[part].Body.Span) ? ProposalAcks.Quorum : acks;
        }

        var parts = new PendingBatch[batch.Parts.Count];
        for (int part = 0; part < parts.Length; part++)
        {
            parts[part] = new PendingBatch(AdmittedBatch.Admit(admission, caller, topic, batch.Seal(part)), acks)
            {
                ContinuesInline = continuesInline && !topic.Config.FollowsKeys,
            };
        }

        return ProposeAsync(topic, parts);
    }

    /// <summary>Whether a batch with acks=leader has an id that its topic knows. It then needs a quorum, to be compared after the commit.</summary>
    public bool MustCompare(string topic, ProposalAcks acks, ReadOnlySpan<byte> body) =>
        acks == ProposalAcks.Leader && HasIds(body, out MessageBatchReader batch) && broker.RemembersAnyId(topic, batch);

    /// <summary>Stores the parts of a request that an earlier attempt rejected for an id, and keeps the outcomes of the others.</summary>
    /// <exception cref="ProblemException">They are rejected.</exception>
    public async Task<PublishResult> StoreRejectedAsync(Caller caller, TopicDescription topic, RoutedBatch batch, PublishResult earlier)
    {
        ApplyOutcome[] outcomes = [.. earlier.Outcomes];
        int[] parts = [.. Enumerable.Range(0, outcomes.Length).Where(part => outcomes[part].Status == ApplyStatus.IdOutsideRun)];
        PublishResult result = await proposer.ProposeAsync(
            Array.ConvertAll(parts, part => new PendingBatch(AdmittedBatch.Admit(admission, caller, topic, batch.Seal(part)))));
        if (result.Status != ProposalStatus.Applied)
        {
            return Array.Exists(outcomes, outcome => outcome.IsStored) ? result with { Status = ProposalStatus.OutcomeUnknown } : result;
        }

        foreach ((int part, ApplyOutcome outcome) in parts.Zip(result.Outcomes))
        {
            outcomes[part] = outcome;
        }

        if (batch.HasDelayed)
        {
            delays.Wake();
        }

        return result with { Outcomes = outcomes };
    }

    /// <summary>Whoever is told of a delay need not think of the message any more: it is on the disks of a majority.</summary>
    private async Task<PublishResult> StoreDelayedAsync(Caller caller, TopicDescription topic, RoutedBatch batch)
    {
        if (!delays.IsTimeAgreed)
        {
            throw new ProblemException(Problem.NotReady(
                "this node cannot schedule delayed messages until its clock is synchronized, so nothing was stored; retry shortly"));
        }

        // Admission sees only the topic that the messages wait in.
        if (topic.Config.Compaction is not null && batch.HasDelayedWithoutKey)
        {
            throw new ProblemException(PublishProblems.MissingKey(topic.Name));
        }

        TopicDescription? waiting = batch.DelaysInPlace ? null
            : broker.FindTopic(PlannedDelivery.WaitingTopic)
                ?? await CreateTopicAsync(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default), caller);
        PublishResult result = await ProposeAsync(
            topic,
            [
                .. Enumerable.Range(0, batch.Parts.Count).Select(part => new PendingBatch(
                    waiting is not null && batch.IsDelayed(part)
                        ? AdmittedBatch.Admit(admission, caller, waiting, batch.Seal(part), delayedFor: topic.Name)
                        : AdmittedBatch.Admit(admission, caller, topic, batch.Seal(part)))),
            ]);
        delays.Wake();
        return result;
    }

    /// <summary>The outcome comes after all earlier entries are applied, and describes the topic even if another request created it.</summary>
    private async Task<TopicDescription> CreateTopicAsync(CreateTopic command, Caller caller)
    {
        ApplyOutcome outcome = await proposer.ProposeAsync(command, caller);
        PublishProblems.RequireStored([outcome]);
        return outcome.TopicDescription!;
    }

    /// <summary>
    /// Looks for a topic that is not known here: a node that began to lead a moment ago may not have applied its making yet.
    /// </summary>
    /// <exception cref="ProblemException">It does not exist and is not made by itself.</exception>
    private async Task<TopicDescription?> ConfirmTopicAsync(string name, CancellationToken aborted)
    {
        await gate.ConfirmAsync(aborted);
        TopicDescription? found = broker.FindTopic(name);
        return found is null && !settings.Topics.AutoCreate
            ? throw new ProblemException(Problem.UnknownTopic(name) with
            {
                Detail =
                    $"topic \"{name}\" does not exist, and automatic topic creation is disabled; create it with: "
                    + $"wiber topics create {name}",
            })
            : found;
    }

    /// <summary>How a topic is made that nobody asked for by name.</summary>
    private TopicConfig Made(string name, int? partitions = null) =>
        TopicDefaults.Of(name, partitions ?? settings.Topics.Partitions);
}

/// <summary>
/// The messages of one request, encoded into a batch for each partition that gets some of them. Knows where in which batch each
/// message is, so that the answer can follow the order of the request.
/// </summary>
/// <param name="topic">Where the messages go.</param>
/// <param name="route">Which partition each goes to.</param>
/// <param name="identity">The producer and its number of the request, or nothing.</param>
/// <param name="payloadBytesMax">The most that the topic takes.</param>
internal sealed class RoutedBatch(
    string topic, PartitionRoute route, (ulong ProducerId, ulong Sequence)? identity, int payloadBytesMax)
{
    /// <summary>Stands for the partition of the messages that wait for their time, which is another topic's.</summary>
    private const int Waiting = -1;

    private readonly Dictionary<int, int> _partOf = [];
    private readonly List<MessageBatchWriter> _parts = [];
    private readonly List<int> _partitions = [];
    private readonly List<MessagePart> _places = [];
    private int _expectedBytes;
    private int _largestPayloadBytes;
    private int _largestDelayedPayloadBytes;

    /// <summary>Reads the time from which a delay counts.</summary>
    public Func<CalendarTime> Calendar { get; init; } = static () => default;

    /// <summary>Whether a delayed message goes to its partition at once, with the time before which queues do not run it.</summary>
    public bool DelaysInPlace { get; init; }

    public JobParent? Parent { get; init; }

    /// <summary>
    /// The ids, by position in the request, that belong to delayed messages with other payloads. The messages at these positions
    /// are stored as delayed ones, which are compared with the waiting originals and are never delivered before them.
    /// </summary>
    public IReadOnlyDictionary<int, string>? Diverted { get; set; }

    /// <summary>Whether some of the messages wait for their time.</summary>
    public bool HasDelayed { get; private set; }

    public bool HasDelayedWithoutKey { get; private set; }

    /// <summary>Bytes of a payload; the most that the topic takes.</summary>
    public int PayloadBytesMax => payloadBytesMax;

    /// <summary>Messages of the request.</summary>
    public int Count => _places.Count;

    /// <summary>A batch for each partition that gets messages.</summary>
    public IReadOnlyList<MessageBatchWriter> Parts => _parts;

    public string Topic => topic;

    /// <summary>The number of partitions of the topic.</summary>
    public int PartitionCount => route.Partitions;

    /// <summary>The partition of each batch.</summary>
    public IReadOnlyList<int> Partitions => _partitions;

    /// <summary>Where each message of the request is, in its order.</summary>
    public IReadOnlyList<MessagePart> Places => _places;

    /// <summary>Whether one of the <see cref="Parts"/> is for the topic of delayed messages.</summary>
    public bool IsDelayed(int part) => _partitions[part] == Waiting;

    /// <summary>An empty batch that routes the same messages to the same partitions.</summary>
    public RoutedBatch CreateEmpty(JobParent? parent) =>
        new(topic, route, identity, payloadBytesMax) { Calendar = Calendar, DelaysInPlace = DelaysInPlace, Parent = parent };

    /// <summary>Finishes one of the <see cref="Parts"/>, which gives its buffer away.</summary>
    public EncodedBatch Seal(int part)
    {
        var batch = EncodedBatch.Seal(_parts[part], IsDelayed(part) ? _largestDelayedPayloadBytes : _largestPayloadBytes);
        return Parent is null ? batch : batch with { Proposal = Proposal.Of(EntryKind.Messages, Parent.Link.AddTo(batch.Body)) };
    }

    /// <summary>Adds a message, or says why it cannot be; then nothing changed.</summary>
    public bool TryAdd(in MessageContent message, out MessageBatchError error)
    {
        if (Diverted?.GetValueOrDefault(Count) is { } id)
        {
            return TryAddDelayed(message, id, Calendar().Date, out error);
        }

        return Parent is null ? TryAdd(message, route.Of(message.Key), null, out error) : TryAddJob(message, due: null, out error);
    }

    /// <exception cref="ProblemException">The message cannot be added.</exception>
    public void Add(in MessageContent message)
    {
        if (!TryAdd(message, out MessageBatchError error))
        {
            throw new ProblemException(PublishProblems.Of(
                new MessageBatchProblem(error, MessageBatchProblem.WholeBatch) { IsWide = message.TakesBytes }, payloadBytesMax));
        }
    }

    /// <summary>Announces the size of the request, so that the batches are rarely copied as they grow.</summary>
    public void Expect(int messages, int bytes)
    {
        _places.EnsureCapacity(messages);
        _expectedBytes = bytes;
    }

    /// <summary>Adds the current message of a validated batch, or returns why it cannot be added.</summary>
    public bool TryAddCurrent(in MessageBatchReader source, out MessageBatchError error)
    {
        MessageView message = source.Current;
        if (Diverted?.ContainsKey(Count) == true)
        {
            return TryAdd(StoredContent.With(message, id: null, message.Headers.ToArray()), out error);
        }

        bool hasKey = message.Has(MessageFields.Key);
        int part = FindPart(route.Of(hasKey ? message.Key : default(MessageField)), isSpread: hasKey && route.Chosen is null);
        int payloadBytes = message.Payload.Length;
        error = MessageBatchError.PayloadTooLarge;
        if (payloadBytes > payloadBytesMax || !_parts[part].TryAddCurrent(source, out error))
        {
            return false;
        }

        _places.Add(new MessagePart(part, _parts[part].Count - 1));
        _largestPayloadBytes = Math.Max(_largestPayloadBytes, payloadBytes);
        return true;
    }

    /// <summary>Adds a delayed message. Unless <see cref="DelaysInPlace"/> is set, it waits in another topic.</summary>
    /// <param name="message">The message.</param>
    /// <param name="id">Its id as text. It counts when the message is delivered, and not while it waits.</param>
    /// <param name="time">When it is to be delivered.</param>
    /// <param name="error">Why it cannot be added; then nothing changed.</param>
    public bool TryAddDelayed(in MessageContent message, string? id, DateTimeOffset time, out MessageBatchError error)
    {
        if (DelaysInPlace)
        {
            return TryAddJob(message, time, out error);
        }

        // What is wrong with it is to be said now, and not when its time has come.
        var delivered = new MessageBatchWriter();
        delivered.Begin(topic);
        if (!delivered.TryAdd(message, out error))
        {
            return false;
        }

        if (message.Headers.Length > MessageBatchLimits.WideHeadersMax - PlannedDeliveryHeaders.CountMax)
        {
            error = MessageBatchError.TooManyHeaders;
            return false;
        }

        var planned = new PlannedDelivery { Topic = topic, Time = time, Partition = route.Chosen, Id = id };
        MessageHeader[] headers = [.. message.Headers, .. planned.ToHeaders()];
        bool isAdded = TryAdd(message with { Id = default, Headers = headers }, Waiting, time, out error);
        HasDelayed |= isAdded;
        HasDelayedWithoutKey |= isAdded && !message.Key.IsPresent;
        return isAdded;
    }

    private bool TryAddJob(in MessageContent job, DateTimeOffset? due, out MessageBatchError error)
    {
        var start = new JobStart
        {
            DueUs = (due - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond ?? 0,
            Parent = Parent?.Link,
        };
        bool isAdded = TryAdd(job with { Headers = start.AddTo(job.Headers) }, route.Of(job.Key), due, out error);
        HasDelayed |= isAdded && due is not null;
        return isAdded;
    }

    private bool TryAdd(in MessageContent message, int partition, DateTimeOffset? time, out MessageBatchError error)
    {
        int part = FindPart(partition);
        MessageBatchWriter batch = _parts[part];
        int position = batch.Count;
        int payloadBytes = message.Payload.MeasureBytes();
        if (_places.Count == MessageBatchLimits.MessagesMax)
        {
            error = MessageBatchError.TooManyMessages;
        }
        else if (payloadBytes > payloadBytesMax)
        {
            error = MessageBatchError.PayloadTooLarge;
        }
        else if (batch.TryAdd(message, out error))
        {
            _places.Add(new MessagePart(part, position) { DeliverAt = time });
            ref int largest = ref partition == Waiting ? ref _largestDelayedPayloadBytes : ref _largestPayloadBytes;
            largest = Math.Max(largest, payloadBytes);
        }

        return error == MessageBatchError.None;
    }

    private int FindPart(int partition, bool isSpread = false)
    {
        if (_partOf.TryGetValue(partition, out int part))
        {
            return part;
        }

        // The slack covers the partition count in the header and the padding of the record.
        const int SlackBytes = 16;
        int shareBytes = isSpread && route.Partitions > 1 ? _expectedBytes / route.Partitions * 5 / 4 : _expectedBytes;
        var batch = new MessageBatchWriter(LogRecordHeader.Bytes, shareBytes + SlackBytes);
        (ulong producer, ulong sequence) = identity ?? default;
        if (partition == Waiting)
        {
            batch.Begin(PlannedDelivery.WaitingTopic, 0, producer, sequence);
        }
        else
        {
            batch.Begin(topic, partition, producer, sequence, route.ChosenOutOf);
        }

        _partOf.Add(partition, _parts.Count);
        _parts.Add(batch);
        _partitions.Add(partition);
        return _parts.Count - 1;
    }
}

/// <summary>Decides which partition each message of a request goes to.</summary>
/// <param name="Partitions">How many the topic has.</param>
/// <param name="Chosen">The partition that the client asked for, for all messages.</param>
/// <param name="Keyless">Where messages without a key go, unless one was asked for.</param>
internal readonly record struct PartitionRoute(int Partitions, int? Chosen, int Keyless)
{
    /// <summary>Of how many partitions this node chose; 0 if the client did.</summary>
    public int ChosenOutOf => Chosen is null ? Partitions : 0;

    public KeyHashKind KeyHash { get; init; }

    /// <summary>Replaces the hash in a topic that follows keys.</summary>
    public Func<MessageField, int>? Follow { get; init; }

    public int Of(in MessageField key) =>
        Chosen ?? (key.IsPresent ? Follow?.Invoke(key) ?? KeyPartition.Of(key, Partitions, KeyHash) : Keyless);
}

/// <summary>A message that is ready to be proposed.</summary>
/// <param name="Partition">Its partition.</param>
/// <param name="Batch">The message.</param>
internal readonly record struct PlacedMessage(int Partition, AdmittedBatch Batch);

/// <summary>Where a message of a request is.</summary>
/// <param name="Part">The number of its batch.</param>
/// <param name="Position">Its place in it, from 0.</param>
internal readonly record struct MessagePart(int Part, int Position)
{
    /// <summary>When it is delivered, if it waits for that.</summary>
    public DateTimeOffset? DeliverAt { get; init; }
}

/// <summary>What came of a request to store messages.</summary>
/// <param name="Status">
/// <see cref="ProposalStatus.Applied"/>: every part was decided, see the outcomes. <see cref="ProposalStatus.Accepted"/>: taken as
/// far as the acks ask. Anything else holds for all parts.
/// </param>
/// <param name="Outcomes">With <see cref="ProposalStatus.Applied"/>, that of each part.</param>
/// <param name="Leader">Who leads instead, if that is why.</param>
internal sealed record PublishResult(ProposalStatus Status, IReadOnlyList<ApplyOutcome> Outcomes, NodeId? Leader = null)
{
    /// <summary>The parts were appended together, so they share their fate but for the moment at which a leader falls.</summary>
    public static PublishResult Of(ProposalResult[] parts)
    {
        ProposalStatus first = parts[0].Status;
        ProposalStatus status = Array.TrueForAll(parts, part => part.Status == first) ? first : ProposalStatus.OutcomeUnknown;
        return new PublishResult(
            status,
            status == ProposalStatus.Applied ? Array.ConvertAll(parts, static part => part.Outcome!) : [],
            parts[0].Leader);
    }
}
