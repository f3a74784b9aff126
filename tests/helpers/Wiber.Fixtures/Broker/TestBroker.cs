using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Fixtures.Broker;

/// <summary>
/// Opens brokers that apply and store entries at <see cref="TestLog.InitialVersion"/>. A broker on an empty store would
/// otherwise run at version 1, which a new cluster leaves when it starts.
/// </summary>
/// <remarks>
/// The version takes no log entry, so a test has the same log indexes at every version. A test that needs a history id or
/// <see cref="MessageBroker.ClusterVersion"/> must still append a <see cref="RaiseVersion"/>.
/// </remarks>
internal static class TestBroker
{
    public static MessageBroker Open(IBrokerStore store, TestLog log) => new(new VersionedStore(store, log.InitialVersion), log);

    private sealed class VersionedStore(IBrokerStore store, int version) : IBrokerStore
    {
        public BrokerState Load()
        {
            BrokerState state = store.Load();
            return state.Applied.Index == LogIndex.Zero ? state with { ClusterVersion = version } : state;
        }

        public bool TryFindMessageId(int topic, ReadOnlySpan<byte> id, out MessagePlace place) =>
            store.TryFindMessageId(topic, id, out place);

        public void ExcludeMessageIds(int topic, MessageBatchReader batch, Span<bool> excluded) =>
            store.ExcludeMessageIds(topic, batch, excluded);

        public KeyPlace? FindKey(KeyHash key) => store.FindKey(key);

        public JobRowEntry? SeekJobRow(JobRowKey from) => store.SeekJobRow(from);

        public IReadOnlyList<ProducedBatch> FindBatches(ProducerKey producer, ulong through) => store.FindBatches(producer, through);

        public OpenBlockRow? FindOpenBlock(int topic, int partition) => store.FindOpenBlock(topic, partition);

        public void ExcludeBlocks(int topic, int partition, long firstBlock, BlockProbe probe, Span<bool> excluded) =>
            store.ExcludeBlocks(topic, partition, firstBlock, probe, excluded);

        public void Write(BrokerDelta delta) => store.Write(delta);

        public LogIndex Flush() => store.Flush();

        public IBrokerSnapshot CreateSnapshot() => store.CreateSnapshot();

        public void Install(SnapshotHeader header, Stream content) => store.Install(header, content);

        public void Dispose() => store.Dispose();
    }
}
