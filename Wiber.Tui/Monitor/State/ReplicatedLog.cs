namespace Wiber.Tui.Monitor.State;

/// <summary>Compares the logs of the nodes, as each has last reported its own.</summary>
internal sealed class ReplicatedLog(MonitorState state)
{
    private readonly NodeStatus[] _logs = [.. state.Nodes.Select(node => node.LastStatus).OfType<NodeStatus>()];
    private readonly NodeStatus? _leader = state.Leader?.Status;

    public long LastIndex => _logs.Select(log => log.LastLogIndex).DefaultIfEmpty().Max();

    /// <summary>The term of an entry; null if the node does not have it, or has not reported it.</summary>
    public static long? TermAt(NodeStatus log, long index) => index > log.LastLogIndex ? null : FindTerm(log, index);

    /// <summary>
    /// Whether the leader will replace an entry: it has, or will append, one of another term there. A stale leader replaces no entry
    /// of a later term.
    /// </summary>
    public bool Conflicts(NodeStatus log, long index) =>
        _leader is not null && TermAt(log, index) is { } own && own < _leader.Term && FindTerm(_leader, index) is { } other && own != other;

    /// <summary>
    /// Chooses at most this many indexes, in order: the end of each log and the start of its conflict, and then the entries before
    /// those. So a node that lags by a million entries still shows where its log ends.
    /// </summary>
    public long[] ChooseIndexes(int count)
    {
        long[] anchors = [.. _logs.Select(log => log.LastLogIndex).Concat(_logs.SelectMany(FindConflict)).OrderDescending()];
        return [.. Enumerable.Range(0, Math.Max(0, count))
            .SelectMany(depth => anchors.Select(anchor => anchor - depth))
            .Where(index => index > 0)
            .Distinct()
            .Take(count)
            .Order()];
    }

    private static long? FindTerm(NodeStatus log, long index) => log.Raft?.Terms.LastOrDefault(term => term.FirstIndex <= index)?.Term;

    /// <summary>Two logs can first differ only where a term begins in one of them.</summary>
    private IEnumerable<long> FindConflict(NodeStatus log) => (log.Raft?.Terms ?? [])
        .Concat(_leader?.Raft?.Terms ?? [])
        .Select(term => term.FirstIndex)
        .Where(index => Conflicts(log, index))
        .Order()
        .Take(1);
}
