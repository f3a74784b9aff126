using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// What the producers of a connection sent last to each partition. They do not wait for an answer before they send the next batch, and a
/// topic that was made a moment ago takes a producer of its predecessor with any number. So what follows a batch that found no topic, or
/// the predecessor, must not get in before the producer has heard of that: it would be taken for the beginning, and what was before it
/// for out of order. Nor must what follows one of an earlier term, which the log may have lost.
/// </summary>
/// <remarks>
/// Clients send a batch that was refused again, and nobody waits for ever: what comes again gets in. Not thread-safe: a connection brings
/// one batch after the other.
/// </remarks>
internal sealed class ProducerRuns
{
    /// <summary>Stands for a batch that was refused.</summary>
    public const int NoTopic = -1;

    /// <summary>With more, all are forgotten: then only what is under way at that moment is not looked after.</summary>
    private const int RunsMax = 1_024;

    private readonly Dictionary<(string Topic, int Partition), Run> _runs = [];

    private static long s_connections;

    /// <summary>Numbers the connections in the order in which they were opened.</summary>
    public long Connection { get; } = Interlocked.Increment(ref s_connections);

    /// <summary>Takes note of a batch.</summary>
    /// <param name="topic">The name of the topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="topicNumber">The number of the topic that has the name now, or <see cref="NoTopic"/>.</param>
    /// <param name="term">The term in which this node leads.</param>
    /// <param name="numbers">The producer's numbers.</param>
    /// <param name="count">Messages in the batch.</param>
    /// <returns>The numbers to propose the batch with; nothing if the producer is to send it again.</returns>
    public RecordNumbers? Follow(string topic, int partition, int topicNumber, Term term, RecordNumbers numbers, int count)
    {
        bool goesOn = _runs.TryGetValue((topic, partition), out Run last)
            && (last.Next.ProducerId, last.Next.Epoch) == (numbers.ProducerId, numbers.Epoch)
            && NumberRange.Distance(last.Next.First, numbers.First) < NumberRange.BehindMax;
        bool isHeldUp = goesOn && ((last.TopicNumber, last.Term) != (topicNumber, term) || last.Opening is { Proposal.IsRefused: true });
        if (_runs.Count >= RunsMax)
        {
            _runs.Clear();
        }

        int next = NumberRange.After(NumberRange.Of(numbers.First, count).Last);
        _runs[(topic, partition)] = new Run(numbers with { First = next }, isHeldUp ? NoTopic : topicNumber, term)
        {
            IsOpening = !goesOn,
        };
        if (isHeldUp || topicNumber == NoTopic)
        {
            return null;
        }

        // What was not answered is sent again in order, so before the first one of a connection, or the first that comes again, all is settled.
        int settledFrom = goesOn ? last.Next.First : NumberRange.After(numbers.First);
        return numbers with
        {
            TopicMark = RecordNumbers.MarkOf(topicNumber),
            SettledFrom = settledFrom == numbers.First || numbers.First == 0 ? null : settledFrom,
        };
    }

    /// <summary>The last batch for a partition did not get into the log; what follows it waits until it comes again.</summary>
    public void NoteRefused(string topic, int partition)
    {
        if (_runs.TryGetValue((topic, partition), out Run last))
        {
            _runs[(topic, partition)] = last with { TopicNumber = NoTopic };
        }
    }

    /// <summary>The last batch for a partition was proposed.</summary>
    /// <param name="topic">The name of the topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="proposal">The batch.</param>
    /// <param name="answered">Ends behind it.</param>
    public void NoteProposed(string topic, int partition, PendingProposal proposal, Task answered)
    {
        if (_runs.TryGetValue((topic, partition), out Run last) && last.IsOpening)
        {
            _runs[(topic, partition)] = last with { Opening = (proposal, answered) };
        }
    }

    /// <summary>
    /// Returns the batch that must complete before the next one is passed to <see cref="Follow"/>, or null. If the replica rejects
    /// the first batch of a run, a partition that does not know the producer would accept the second as the first.
    /// </summary>
    public (PendingProposal Proposal, Task Answered)? FindOpening(string topic, int partition) =>
        _runs.GetValueOrDefault((topic, partition)).Opening;

    /// <summary>Waits for the batch that <see cref="FindOpening"/> returns.</summary>
    public async ValueTask SettleAsync(string topic, int partition, CancellationToken cancellationToken)
    {
        if (FindOpening(topic, partition) is { } opening)
        {
            await opening.Answered.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <param name="Next">The numbers of a batch that follows.</param>
    /// <param name="TopicNumber">Where the last one went.</param>
    /// <param name="Term">When it went there.</param>
    private readonly record struct Run(RecordNumbers Next, int TopicNumber, Term Term)
    {
        /// <summary>Whether the last batch is the first of its connection or epoch, or the first that was resent.</summary>
        public bool IsOpening { get; init; }

        /// <summary>The last one and its answer, if what follows must wait for it.</summary>
        public (PendingProposal Proposal, Task Answered)? Opening { get; init; }
    }
}
