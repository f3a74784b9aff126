using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.UnitTests.Broker;

/// <summary>A stored state as text, to compare what different stores give.</summary>
internal static class StateRows
{
    public static string Describe(BrokerState state) => string.Join(
        '\n',
        [
            $"{state.Applied} {state.LogBytes} {state.Trim} {state.NextTopic} {state.ClusterVersion} {state.Horizon}",
            .. Sort(state.Topics),
            .. Sort(state.Partitions),
            .. Sort(state.OffsetIndex),
            .. Sort(state.Skipped.Select(
                row => $"{row.Topic} {row.Partition} {row.Index} {Convert.ToHexString(row.Skipped.ToBytes())}")),
            .. Sort(state.Holes),
            .. Sort(state.Owners),
            .. Sort(state.Transactions.Select(row => $"{row.Key} {Convert.ToHexString(row.Value!)}")),
            .. Sort(state.Producers.Select(
                row => $"{row.Key} {row.LastUsed} {DescribeBatches(row)}")),
            .. Sort(state.RecordProducers.Select(row => $"{row with { Batches = [] }} {string.Join(' ', row.Batches)}")),
            .. Sort(state.Groups.Groups.Select(row =>
                $"{row.Group} {row.Generation} {row.Mode} "
                + (row.Classic is null ? "" : Convert.ToHexString(ClassicGroupCodec.Encode(row.Classic))))),
            .. Sort(state.Groups.Members.Select(
                row => $"{row with { Member = row.Member with { Topics = [] } }} {string.Join(' ', row.Member.Topics)}")),
            .. Sort(state.Groups.Ownerships),
            .. Sort(state.Groups.Offsets),
            .. Sort(state.Groups.Jobs),
        ]);

    private static IEnumerable<string> Sort<T>(IEnumerable<T> rows) =>
        rows.Select(row => row!.ToString()!).Order(StringComparer.Ordinal);

    /// <summary>A store may count the batches far before the newest one instead of loading them.</summary>
    private static string DescribeBatches(ProducerRow row)
    {
        ulong newest = row.Batches.Select(batch => batch.Sequence).DefaultIfEmpty().Max();
        return $"{row.Batches.Count + row.EvictedCount} " + string.Join(
            ' ', row.Batches.Where(batch => newest - batch.Sequence < BrokerLimits.SequencesPerProducer).OrderBy(batch => batch.Sequence));
    }
}
