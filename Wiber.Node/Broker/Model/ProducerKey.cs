using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Model;

/// <summary>A producer in a partition of a topic.</summary>
internal readonly record struct ProducerKey(int Topic, int Partition, ulong ProducerId);

/// <summary>What is remembered of a producer's batch, to answer a retry with the original's offsets.</summary>
/// <param name="Sequence">The producer's number of the batch.</param>
/// <param name="Index">The log entry that holds it.</param>
/// <param name="BaseOffset">The offset of its first message that was stored.</param>
/// <param name="Count">Messages in it, or <see cref="Conflict"/>.</param>
/// <param name="StoredCount">Those of them that were stored.</param>
/// <param name="Fingerprint">See <see cref="StateMachine.BatchSummary"/>.</param>
internal readonly record struct ProducedBatch(
    ulong Sequence, LogIndex Index, long BaseOffset, int Count, int StoredCount, uint Fingerprint)
{
    /// <summary>The count of a batch whose condition failed. Its retries must fail even if the condition holds by then.</summary>
    public const int Conflict = 0;
}

/// <summary>The numbers of the messages of a batch, one behind the other. After <see cref="int.MaxValue"/> comes 0.</summary>
internal readonly record struct NumberRange(int First, int Last)
{
    /// <summary>Numbers that are further behind than half of all are taken for ones to come.</summary>
    public const int BehindMax = 1 << 30;

    public int Count => Distance(First, Last) + 1;

    public static NumberRange Of(int first, int count) => new(first, Add(first, count - 1));

    /// <summary>The number that follows.</summary>
    public static int After(int number) => Add(number, 1);

    /// <summary>How many steps lead from one number to another.</summary>
    public static int Distance(int from, int to) => unchecked(to - from) & int.MaxValue;

    private static int Add(int number, int count) => unchecked(number + count) & int.MaxValue;
}

/// <summary>A batch whose messages are numbered, and where it is.</summary>
/// <param name="Numbers">The numbers of its messages.</param>
/// <param name="BaseOffset">The offset of the first one.</param>
internal readonly record struct NumberedBatch(NumberRange Numbers, long BaseOffset);
