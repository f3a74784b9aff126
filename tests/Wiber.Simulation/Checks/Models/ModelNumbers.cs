using Wiber.Node.Broker;
using Wiber.Protocol.Messages;

namespace Wiber.Simulation.Checks.Models;

/// <summary>All that a partition has of a producer that numbers its messages. The numbers never come to their end here.</summary>
internal sealed class ModelNumbers
{
    private readonly List<(short Epoch, int First, int Count, long BaseOffset)> _batches = [];

    /// <summary>Says what must become of a batch.</summary>
    /// <param name="numbers">The producer's numbers.</param>
    /// <param name="count">Messages in it.</param>
    /// <param name="mayGoOn">Whether the producer may begin here with any number, because it wrote to an earlier topic.</param>
    /// <param name="baseOffset">Where it is, if it must be known as a duplicate.</param>
    public ApplyStatus Judge(RecordNumbers numbers, int count, bool mayGoOn, out long baseOffset)
    {
        baseOffset = -1;
        if (_batches.Count == 0)
        {
            return numbers.First == 0 || mayGoOn ? ApplyStatus.Stored : ApplyStatus.OutOfOrder;
        }

        (short epoch, int first, int lastCount, _) = _batches[^1];
        if (numbers.Epoch < epoch)
        {
            return ApplyStatus.FencedProducer;
        }

        int known = _batches.FindIndex(batch => (batch.Epoch, batch.First, batch.Count) == (numbers.Epoch, numbers.First, count));
        if (known >= 0)
        {
            baseOffset = _batches[known].BaseOffset;
            return known >= _batches.Count - BrokerLimits.BatchesPerRecordProducer
                ? ApplyStatus.DuplicateBatch
                : ApplyStatus.ForgottenDuplicate;
        }

        if (numbers.Epoch > epoch)
        {
            return numbers.First == 0 ? ApplyStatus.Stored : ApplyStatus.OutOfOrder;
        }

        // What is settled and not here was in the earlier topic.
        int next = first + lastCount;
        bool isSkipSettled = mayGoOn && numbers.First > next && numbers.SettledFrom is { } from && (from <= next || from > numbers.First);
        return numbers.First == next || isSkipSettled ? ApplyStatus.Stored : ApplyStatus.OutOfOrder;
    }

    public void Add(RecordNumbers numbers, int count, long baseOffset) =>
        _batches.Add((numbers.Epoch, numbers.First, count, baseOffset));
}
