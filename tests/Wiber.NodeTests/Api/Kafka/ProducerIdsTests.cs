using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>
/// Goal: no two producers have the same id. Method: blocks of entries that a clock times that stands still, and ids that many ask
/// for at once at a node.
/// </summary>
public sealed class ProducerIdsTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public void Blocks_of_different_entries_have_nothing_in_common()
    {
        var clock = new HybridClock(() => new ClockReading(1_800_000_000_000_000, 0), () => default);
        ulong end = 0;
        for (ulong index = 1; index <= 1000; index++)
        {
            var proposal = Proposal.Of(EntryKind.Command, new ReserveProducerIds().Encode());
            proposal.Time = clock.NextTime();
            LogEntry entry = LogEntry.Seal(proposal, new LogIndex(index), new Term(1), group: 1, chain: 0);
            ProducerIdBlock block = ProducerIdBlock.Of(entry);
            Assert.True(block.First >= end);
            end = block.First + (ulong)block.Count;
        }
    }

    [Fact]
    public async Task Whoever_asks_gets_one_of_his_own()
    {
        ProducerIds ids = node.Get<ProducerIds>();
        await TestCluster.WaitUntilAsync(
            async () => await ids.TryNextAsync(CancellationToken.None) is not null, "the first id");

        long?[] given = await Task.WhenAll(
            Enumerable.Range(0, 3000).Select(_ => Task.Run(async () => await ids.TryNextAsync(CancellationToken.None))));

        Assert.Equal(given.Length, given.Distinct().Count());
        Assert.All(given, id => Assert.True(id > 0));
        ProducerIdBlock others = await AskAsPeerAsync();
        Assert.DoesNotContain(given, id => id >= (long)others.First && id < (long)others.First + others.Count);
    }

    private async Task<ProducerIdBlock> AskAsPeerAsync()
    {
        using var http = new HttpClient();
        using HttpResponseMessage answer = await http.PostAsync(
            new Uri(node.Get<NodeConfig>().PeerUri, PeerProtocol.ProducerIdsPath), null);
        answer.EnsureSuccessStatusCode();
        return (await answer.Content.ReadFromJsonAsync(PeerJsonContext.Default.ProducerIdBlock))!;
    }
}
