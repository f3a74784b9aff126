using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks;

/// <summary>
/// Decides whether a node may exhaust its disk. A node that replaces an exhausted voter must store messages that were admitted for
/// that voter's disk, and its shortage can outlast the voter's.
/// </summary>
internal sealed class ExhaustedVoters
{
    private readonly Dictionary<NodeId, long> _expiriesMs = [];

    public bool ExcusesExhaustion { get; private set; }

    /// <summary>A voter counts as exhausted until it reports otherwise, or its report expires.</summary>
    /// <param name="voter">The voter that the node has polled.</param>
    /// <param name="report">Null if the poll has failed.</param>
    /// <param name="isLow">Whether the node itself is short of space.</param>
    /// <param name="nowMs">The time of the poll.</param>
    public void NotePoll(NodeId voter, PeerDisk? report, bool isLow, long nowMs)
    {
        if (report is not null)
        {
            _expiriesMs[voter] = report.IsExhausted ? nowMs + DiskReports.LifetimeMs : long.MinValue;
        }

        ExcusesExhaustion = _expiriesMs.Values.Any(expiryMs => nowMs <= expiryMs) || (ExcusesExhaustion && isLow);
    }

    /// <summary>A restarted node has no reports.</summary>
    public void NoteRestart() => _expiriesMs.Clear();
}
