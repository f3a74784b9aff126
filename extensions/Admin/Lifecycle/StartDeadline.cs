namespace Wiber.Admin.Lifecycle;

/// <summary>The time that started nodes have to become ready.</summary>
/// <param name="timeout">The time.</param>
/// <param name="isFixed">If false, the time starts again whenever a node that catches up makes progress.</param>
/// <param name="clock">Measures the time.</param>
internal sealed class StartDeadline(TimeSpan timeout, bool isFixed, TimeProvider clock)
{
    private readonly Dictionary<(string? Node, int Measure), long> _highest = [];
    private long _start = clock.GetTimestamp();
    private long? _firstCommit;

    public TimeSpan Remaining => timeout - clock.GetElapsedTime(_start);

    /// <summary>Returns whether the time has started again. Only a new maximum counts, because a failing transfer can repeat forever.</summary>
    public bool Extend(ClusterStatus status)
    {
        // Later writes do not count, because a follower that is slower than they are never catches up.
        _firstCommit ??= status.Nodes.FirstOrDefault(node => node is { Role: "leader", CommitIndex: > 0 })?.CommitIndex;
        bool hasProgress = false;
        foreach (ClusterNodeStatus node in status.Nodes.Where(node => !isFixed && node.Health is "catching_up" or "rebuilding" or "joining"))
        {
            // A node that waits in vain for its archive still applies new writes.
            long?[] measures =
            [
                node.Health == "catching_up" && !(node.AppliedIndex > _firstCommit) ? node.AppliedIndex : null,
                node.Storage is { IsComplete: false } storage ? storage.ArchiveBytes + storage.FetchedBytes : null,
                -node.CatchUp?.RemainingBytes,
            ];
            for (int i = 0; i < measures.Length; i++)
            {
                if (measures[i] is { } value && value > _highest.GetValueOrDefault((node.Id, i), long.MinValue))
                {
                    (_highest[(node.Id, i)], _start, hasProgress) = (value, clock.GetTimestamp(), true);
                }
            }
        }

        return hasProgress;
    }
}
