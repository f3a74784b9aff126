using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Consumers;

/// <summary>On the leader, removes the members of consumer groups whose sessions have expired.</summary>
internal sealed class GroupSessionWatch(MessageBroker broker, GroupSessions sessions, Func<ReplicaStatus> status, ILogger logger)
    : IBackgroundTask
{
    private const int ActiveIntervalMs = GroupSessions.LookIntervalMs;
    private const int IdleIntervalMs = 1_000;

    /// <summary>While the jobs of a lost worker return to their queue, a part in each round.</summary>
    private const int ReturningIntervalMs = 5;

    private IReadOnlyList<LeaveGroup> _leaves = [];
    private ProposalBatch _removal = new();
    private bool _isReturning;

    /// <summary>A longer gap between two rounds counts as a pause of the process.</summary>
    public static TimeSpan PauseMax { get; } = TimeSpan.FromMilliseconds(4 * ActiveIntervalMs);

    public string Name => "session_expiry";

    public int IntervalMs { get; private set; } = ActiveIntervalMs;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        IReadOnlyList<LeaveGroup> expired = FindExpired();
        int intervalMs = sessions.Count + broker.Groups.Silence.Count > 0 ? ActiveIntervalMs : IdleIntervalMs;
        if (_removal.IsCompleted)
        {
            _isReturning = _removal.Results.Any(result => result.Outcome?.Group?.Status == GroupStatus.Incomplete);
        }

        IntervalMs = _isReturning ? ReturningIntervalMs : intervalMs;
        if (_removal.IsCompleted)
        {
            LogRemoved();

            // Waiting for a slow commit would look like a pause of the process. If a proposal fails, a later round repeats it.
            _leaves = expired;
            BrokerCommand[] commands = sessions.TakeReport() is { } report ? [.. expired, report] : [.. expired];
            _removal = new ProposalBatch(ProposalBatch.Encode(commands)) { IsDetached = true };
            yield return _removal;
        }
    }

    private IReadOnlyList<LeaveGroup> FindExpired()
    {
        if (status() is { Role: Role.Leader } leader)
        {
            return sessions.FindExpired(leader.Term);
        }

        sessions.Stop();
        return [];
    }

    private void LogRemoved()
    {
        foreach ((LeaveGroup leave, ProposalResult result) in _leaves.Zip(_removal.Results))
        {
            if (leave.Reason == LeaveReason.Expired && result.Outcome?.Group?.Status == GroupStatus.Left)
            {
                logger.LogInformation(
                    "GROUP -> removed member {Member} from group {Group}: its session expired",
                    leave.Member, leave.Group);
            }
        }
    }
}
