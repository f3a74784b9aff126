using Wiber.Node.Broker.Groups;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Cluster;

// The heartbeats of consumer group members.
internal sealed partial class SimulatedNode
{
    private GroupSessions? _sessions;

    /// <summary>A member gives a sign of life, and learns what it is to consume; nothing if it is not there.</summary>
    public MemberAssignment? Heartbeat(string group, string member, LogIndex joinedAt)
    {
        MemberAssignment? assignment = _broker!.Groups.FindAssignment(group, member);
        if (assignment?.Member.JoinedAt != joinedAt)
        {
            return null;
        }

        _sessions!.NoteHeard(group, member);
        return assignment;
    }
}
