using Wiber.Client.Messages;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// A write to a queue or to its topics. The classes of this folder decide on the writes, without a clock or a task, so they also run
/// in simulated time. A runner admits each step with the client's rights, and sets the step's properties before it takes the next.
/// If a step fails, the runner abandons the sequence.
/// </summary>
internal abstract record QueueStep
{
    /// <summary>Fails the request as invalid.</summary>
    public sealed record Reject(string Detail) : QueueStep;

    /// <summary>Runs sequences concurrently, so that their entries share a round of replication.</summary>
    public sealed record Fork(IEnumerable<IEnumerable<QueueStep>> Sequences) : QueueStep;

    public sealed record Propose(BrokerCommand Command) : QueueStep
    {
        public ApplyOutcome? Outcome { get; set; }
    }

    /// <summary>A step toward storing messages.</summary>
    public abstract record Store(WriteKind Kind) : QueueStep
    {
        /// <summary>Why a dead letter was rejected permanently, or null. A rejection of any other kind fails the request.</summary>
        public string? Rejection { get; set; }
    }

    /// <summary>Checks that the client may publish to a topic, and that the topic exists or would be created.</summary>
    public sealed record CheckTopic(string Name, WriteKind Kind) : Store(Kind);

    /// <summary>Like <see cref="CheckTopic"/>, and creates a missing topic with one partition.</summary>
    public sealed record OpenTopic(string Name, WriteKind Kind) : Store(Kind)
    {
        public TopicMetadata? Topic { get; set; }

        /// <summary>The stored bytes of the topic's owner, or null if it has no quota.</summary>
        public (long Used, long Max)? Quota { get; set; }
    }

    /// <summary>Stores a batch on the disks of a majority.</summary>
    public sealed record Publish : Store
    {
        /// <summary>Begins an empty batch.</summary>
        /// <param name="topic">The topic.</param>
        /// <param name="partition">The partition.</param>
        /// <param name="kind">What the messages are.</param>
        /// <param name="chosenOutOf">The partition count, if it has determined the partition.</param>
        public Publish(TopicMetadata topic, int partition, WriteKind kind, int chosenOutOf = 0)
            : base(kind)
        {
            Topic = topic;
            Batch.Begin(topic.Name, partition, chosenOutOf: chosenOutOf);
        }

        public TopicMetadata Topic { get; }

        public MessageBatchWriter Batch { get; } = new(LogRecordHeader.Bytes);

        public int LargestPayloadBytes { get; private set; }

        /// <summary>The member for which the batch's records also acknowledge their jobs, or null.</summary>
        public ExchangeJobs? AcknowledgesFor { get; init; }

        public ApplyOutcome? Outcome { get; set; }

        /// <summary>Where the first message is, unless the batch was rejected.</summary>
        public MessageOutcome Stored => Outcome?[0] ?? default;

        /// <summary>Finishes the batch.</summary>
        public WriteOperation ToWrite(WriteContext context)
        {
            EncodedBatch batch = AcknowledgesFor is { } poll
                ? new EncodedBatch(AcknowledgingBatch.Encode(Batch.Body.Span, poll), LargestPayloadBytes)
                : EncodedBatch.Seal(Batch, LargestPayloadBytes);
            return new WriteOperation(context, WritePolicy.Generated, new WritePart(Topic, batch));
        }

        /// <summary>Adds a message, or returns why it cannot be encoded.</summary>
        public MessageBatchProblem? Add(in MessageContent message)
        {
            if (!Batch.TryAdd(message, out MessageBatchError error))
            {
                return new MessageBatchProblem(error, MessageBatchProblem.WholeBatch) { IsWide = true };
            }

            LargestPayloadBytes = Math.Max(LargestPayloadBytes, message.Payload.MeasureBytes());
            return null;
        }
    }
}

/// <summary>What a node stores for a client. It determines how admission treats the messages.</summary>
internal enum WriteKind
{
    /// <summary>A dead letter. A group that cannot store it cannot move past its message, so it may use the disk reserve.</summary>
    Letter,

    /// <summary>The output of a job's attempt.</summary>
    Record,

    /// <summary>A dead letter that is sent back.</summary>
    Copy,
}
