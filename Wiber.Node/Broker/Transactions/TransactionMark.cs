using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Transactions;

/// <summary>
/// Marks a stored batch as transactional, in the two highest bits of its producer id. Readers receive stored batches unchanged,
/// and released clients would reject a new header flag. No plain batch has the sign bit, because Kafka's ids are not negative.
/// </summary>
internal static class TransactionMark
{
    private const long Transactional = long.MinValue;
    private const long Opening = 1L << 62;

    /// <param name="numbers">The producer's numbers.</param>
    /// <param name="mayOpen">Whether the batch adds its partition to the transaction, as in Kafka's second protocol.</param>
    public static RecordNumbers Add(RecordNumbers numbers, bool mayOpen) =>
        numbers with { ProducerId = numbers.ProducerId | Transactional | (mayOpen ? Opening : 0) };

    public static bool IsSet(RecordNumbers numbers) => numbers.ProducerId < 0;

    public static bool MayOpen(RecordNumbers marked) => (marked.ProducerId & Opening) != 0;

    public static RecordNumbers Remove(RecordNumbers marked) =>
        marked with { ProducerId = marked.ProducerId & ~(Transactional | Opening) };
}
