using System.Runtime.CompilerServices;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Fixtures;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Background;

/// <summary>Three whole nodes. The state store of the current leader is slow, but it never hangs.</summary>
[Sleeps]
public sealed class SlowStoreHandoverTests : IAsyncLifetime
{
    private const int BacklogEntries = 30;

    private readonly SingleNode[] _nodes;

    public SlowStoreHandoverTests()
    {
        NodeConfig[] voters = [.. FreePorts.PickNodes(3)];
        _nodes = [.. voters.Select((_, own) => new SingleNode { Voters = (voters, own) })];
    }

    public async ValueTask InitializeAsync() => await Task.WhenAll(_nodes.Select(node => node.InitializeAsync().AsTask()));

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    public async Task A_leader_that_applies_slowly_but_steadily_hands_over()
    {
        foreach (SingleNode node in _nodes)
        {
            ReplicaLoop loop = node.Get<ReplicaLoop>();
            ref IBrokerStore store = ref StoreOf(StateOf(node.Broker).Ids);
            store = new SlowStore(store, () => loop.Status.Role == Role.Leader);
        }

        await TestCluster.WaitUntilAsync(
            async () =>
            {
                if (_nodes.FirstOrDefault(IsLeader) is { } leader
                    && leader.Get<ReplicaLoop>().Status.LastIndex.Value < leader.Broker.AppliedIndex.Value + BacklogEntries)
                {
                    using HttpResponseMessage response = await leader.Http.PostAsJsonAsync(
                        "/v1/topics/t/messages?acks=none", new { id = $"{Guid.NewGuid()}", payload = "x" });
                }

                return _nodes.Any(HasHandedOver);
            },
            "the leader to hand over",
            () => Task.FromResult(string.Join(", ", _nodes.Select(Describe))));
    }

    private static bool IsLeader(SingleNode node) => node.Get<ReplicaLoop>().Status.Role == Role.Leader;

    private static bool HasHandedOver(SingleNode node) => !IsLeader(node) && node.Log.Lines.Any(line =>
        line.Contains("HANDOVER", StringComparison.Ordinal)
        && line.Contains(HealthVerdict.DiskStalled.Describe(), StringComparison.Ordinal));

    private static string Describe(SingleNode node)
    {
        ReplicaStatus status = node.Get<ReplicaLoop>().Status;
        return $"{status.Role} applied {node.Broker.AppliedIndex} of {status.CommitIndex}";
    }

    /// <summary>A node opens its own state store, so the test replaces the one in which it looks up message ids.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<store>P")]
    private static extern ref IBrokerStore StoreOf(MessageIdIndex ids);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_state")]
    private static extern ref AppliedState StateOf(MessageBroker broker);

    private sealed class SlowStore(IBrokerStore inner, Func<bool> isSlow) : IBrokerStore
    {
        public bool TryFindMessageId(int topic, ReadOnlySpan<byte> id, out MessagePlace place)
        {
            Thread.Sleep(isSlow() ? 500 : 0);
            return inner.TryFindMessageId(topic, id, out place);
        }

        public BrokerState Load() => throw new NotSupportedException();

        public KeyPlace? FindKey(KeyHash key) => throw new NotSupportedException();

        public JobRowEntry? SeekJobRow(JobRowKey from) => throw new NotSupportedException();

        public OpenBlockRow? FindOpenBlock(int topic, int partition) => throw new NotSupportedException();

        public IReadOnlyList<ProducedBatch> FindBatches(ProducerKey producer, ulong through) => throw new NotSupportedException();

        public void ExcludeBlocks(int topic, int partition, long firstBlock, BlockProbe probe, Span<bool> excluded) =>
            throw new NotSupportedException();

        public void Write(BrokerDelta delta) => throw new NotSupportedException();

        public LogIndex Flush() => throw new NotSupportedException();

        public IBrokerSnapshot CreateSnapshot() => throw new NotSupportedException();

        public void Install(SnapshotHeader header, Stream content) => throw new NotSupportedException();

        public void Dispose() => throw new NotSupportedException();
    }
}
