using Wiber.Node.Broker.StateStore.Sqlite;

namespace Wiber.Node.Background.Retention;

/// <summary>Shrinks the state store after messages were removed.</summary>
internal sealed class StateShrinkJob(SqliteBrokerStore store) : IBackgroundTask
{
    private bool _hasMore;

    public string Name => "state_shrink";

    public int IntervalMs => _hasMore ? 100 : 1_000;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _hasMore = store.Shrink();
        return [];
    }
}
