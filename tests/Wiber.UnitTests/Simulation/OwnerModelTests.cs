using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Simulation.Checks;

namespace Wiber.UnitTests.Simulation;

/// <summary>The reference model predicts every owner, including those that no command names.</summary>
public sealed class OwnerModelTests
{
    private readonly ModeledBroker _node = new();

    public OwnerModelTests() => _node.Apply(new CreateTopic("t", TopicConfig.Default));

    private string? GroupOwner => _node.Broker.Owners.Find(OwnedResource.Groups, "g")?.Owner;

    [Theory]
    [InlineData(true, "billing")]
    [InlineData(false, "shop")]
    public void Only_a_committed_transaction_claims_its_group_and_the_claim_is_provisional(bool isCommit, string owner)
    {
        PartitionOffset[] offsets = [new(default, 0)];
        _node.Apply(new ResetOffsets("g", offsets));
        ProducerEpoch producer = _node.Apply(new InitTransactions("id", ProducerEpoch.None, 60_000)).Transaction!.Producer;
        _node.Apply(new ClaimResource("billing", OwnedResource.TransactionalIds, "id", ClaimKind.Creation));
        _node.Apply(new StageOffsets("id", producer, MayOpen: true, new CommitClassicOffsets("g", null, -1, offsets)));
        _node.Apply(new EndTransaction("id", producer, isCommit, RaisesEpoch: true));

        _node.Apply(new ClaimResource("shop", OwnedResource.Groups, "g", ClaimKind.Provisional));
        Assert.Equal(owner, GroupOwner);

        _node.Apply(new ClaimResource("shop", OwnedResource.Groups, "g", ClaimKind.FirstUse));
        Assert.Equal("shop", GroupOwner);
    }

    [Fact]
    public void An_owner_that_the_log_does_not_explain_is_found()
    {
        _node.Broker.Owners.Claim(new ClaimResource("shop", OwnedResource.Groups, "g", ClaimKind.Creation));

        Assert.Throws<SimulationException>(_node.CheckState);
    }
}
