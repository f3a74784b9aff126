using Wiber.Node.Background.Digests;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Host;
using Wiber.Node.Storage;

namespace Wiber.UnitTests.Host;

public sealed class NodeLifecycleTests
{
    private readonly NodeLifecycle _lifecycle = new();

    public NodeLifecycleTests() => _lifecycle.Complete();

    [Fact]
    public void A_full_disk_during_a_rebuild_forgets_neither_the_divergence_nor_its_limit()
    {
        _lifecycle.Fail(new DivergedException("outvoted"), 0);
        _lifecycle.Fail(new DiskFullException("full"), 1);
        Assert.Equal(NodePhase.WaitingForSpace, _lifecycle.Phase);

        _lifecycle.Complete();
        _lifecycle.Complete();
        Assert.Equal((NodePhase.Recovering, "outvoted"), (_lifecycle.Phase, _lifecycle.Unusable));

        _lifecycle.Recovered(new RecoveryAction.Rebuild(), 5);
        _lifecycle.Complete();
        Assert.Equal((NodePhase.Serving, 5 + DigestJob.RebuildIntervalMs), (_lifecycle.Phase, _lifecycle.RebuildAllowedAtMs));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Recurring_corruption_without_a_finding_leads_to_a_rebuild_but_read_errors_never_do(bool isReadError)
    {
        for (int round = 0; round < 10 && _lifecycle.Unusable is null; round++)
        {
            _lifecycle.Fail(isReadError ? StorageException.Unreadable("x", new IOException()) : StorageException.Corrupt("x"), round);
            _lifecycle.Recovered(new RecoveryAction.Serve(), round);
            _lifecycle.Complete();
        }

        Assert.Equal(isReadError ? NodePhase.Serving : NodePhase.Recovering, _lifecycle.Phase);
    }

    [Fact]
    public void Another_folder_stops_the_node()
    {
        _lifecycle.Fail(new ForeignFolderException("mounted"), 0);

        Assert.Equal(NodePhase.Stopped, _lifecycle.Phase);
    }
}
