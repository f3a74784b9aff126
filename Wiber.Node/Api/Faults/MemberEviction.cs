using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Faults;

/// <summary>Ends the sessions of group members for a fault, with the log entries that an expiry would write.</summary>
internal sealed class MemberEviction(MessageBroker broker)
{
    /// <summary>Null if the node has no Kafka port.</summary>
    public GroupCoordinator? Coordinator { get; set; }

    /// <summary>Returns the step that ends the session of a commit's member, or null if it has none.</summary>
    public Func<LogProposer, Task>? Find(BrokerCommand commit) => commit switch
    {
        CommitOffsets { Member: { } member } own => proposer => ExpireAsync(proposer, own.Group, member, own.JoinedAt),
        ExchangeJobs jobs => proposer => ExpireAsync(proposer, jobs.Group, jobs.Member, jobs.JoinedAt),
        CommitClassicOffsets { Member: { } member } kafka => _ => Coordinator!.LeaveAsync(kafka.Group, member, instanceId: null).AsTask(),
        _ => null,
    };

    public bool HasMembers(string group) => broker.Groups.DescribeGroup(group)?.Members.Any() == true;

    /// <summary>Only Kafka's classic protocol can rebalance without a change of the members. In other groups, all sessions end.</summary>
    public Task RebalanceAsync(LogProposer proposer, string group)
    {
        if (Coordinator?.TryAsk(group, (rules, nowMs) => rules.RequestRebalance(nowMs), out _) == true)
        {
            return Task.CompletedTask;
        }

        IEnumerable<MemberDescription> members = broker.Groups.DescribeGroup(group)?.Members ?? [];
        return Task.WhenAll(members.Select(each => ExpireAsync(proposer, group, each.Member.Name, each.Member.JoinedAt)));
    }

    private static Task<ApplyOutcome> ExpireAsync(LogProposer proposer, string group, string member, LogIndex joinedAt) =>
        proposer.ProposeAsync(new LeaveGroup(group, member, joinedAt, LeaveReason.Expired), Caller.Cluster);
}
