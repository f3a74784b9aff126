using System.Globalization;
using System.Management.Automation;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Groups;

/// <summary>A consumer group or queue.</summary>
public sealed class WiberConsumerGroup
{
    private readonly GroupDescription _group;

    internal WiberConsumerGroup(GroupDescription group, string config)
    {
        _group = group;
        Config = config;
    }

    /// <summary>Its name.</summary>
    public string Group => _group.Group;

    /// <summary>The names that were listed with it, from which a shortened name must differ.</summary>
    internal string[]? ListedNames { get; init; }

    /// <summary>Empty, Rebalancing or Stable.</summary>
    public GroupState State => Enum.TryParse(_group.State, ignoreCase: true, out GroupState state) ? state : GroupState.Unknown;

    /// <summary>
    /// The status that all front ends show: Paused or Failing; otherwise Idle, Unattended or Active for a queue, and the State of
    /// a group.
    /// </summary>
    public string Status => CultureInfo.InvariantCulture.TextInfo.ToTitleCase(_group.DisplayState);

    /// <summary>Wiber, Queue, or Kafka if its members are Kafka clients.</summary>
    public GroupKind Kind => Enum.TryParse(_group.Kind, ignoreCase: true, out GroupKind kind) ? kind : GroupKind.Wiber;

    /// <summary>Whether the group is paused. See Suspend-WiberConsumerGroup.</summary>
    public bool Paused => _group.Paused;

    /// <summary>The jobs of a queue that are neither running nor retrying, including the postponed ones; null for other groups.</summary>
    public long? Waiting => _group.Jobs?.Waiting;

    /// <summary>
    /// The jobs of a queue in the state Waiting, which other front ends count as waiting; null for other groups.
    /// </summary>
    public long? WaitingNow => QueueSummary.Of(_group)?.Waiting;

    /// <summary>The postponed and delayed jobs of a queue; null for other groups.</summary>
    public long? Postponed => _group.Jobs?.Postponed;

    /// <summary>The jobs of a queue that workers have leased; null for other groups.</summary>
    public int? Running => _group.Jobs?.Running;

    /// <summary>The jobs of a queue that failed and wait for their next attempt; null for other groups.</summary>
    public int? Retrying => _group.Jobs?.Retrying;

    /// <summary>The dead jobs of a queue that have not been retried or cancelled; null for other groups.</summary>
    public long? Dead => _group.Jobs?.Dead;

    /// <summary>The jobs of a queue that succeeded; null for other groups.</summary>
    public long? Done => _group.Jobs?.Done;

    /// <summary>The jobs of a queue that were cancelled or deleted; null for other groups.</summary>
    public long? Cancelled => _group.Jobs?.Cancelled;

    /// <summary>The number of a queue's workers; null for other groups.</summary>
    public int? Workers => QueueSummary.Of(_group)?.Workers;

    /// <summary>The limit of a queue's running jobs, or null. See Set-WiberConsumerGroup.</summary>
    public int? MaxRunning => _group.Jobs?.MaxRunning;

    /// <summary>When a queue's last waiting job can start if the rate limit is holding the jobs, or null.</summary>
    public DateTimeOffset? RateLimitedUntil => _group.Jobs?.RateLimitedUntil;

    /// <summary>The policy of a queue, or null.</summary>
    public WiberQueuePolicy? Policy => _group.Jobs?.Policy is { } policy ? new(Group, policy, Config) : null;

    /// <summary>Whether a queue has a dead job, or a job that keeps failing.</summary>
    public bool Failing => _group.Jobs is { Failing: true };

    /// <summary>Messages that are not done, in all partitions.</summary>
    public long Lag => _group.Lag;

    /// <summary>The part of the lag that waits for an open transaction.</summary>
    public long Blocked => _group.Partitions.Sum(each => each.Blocked);

    /// <summary>The messages that were removed before the group finished them, since its last reset.</summary>
    public long Expired => _group.Expired;

    /// <summary>The oldest message that the group has not committed, or null. If it stays the same, a worker is stuck.</summary>
    public WiberMessage? OldestUnfinished { get; internal init; }

    /// <summary>How many members it has.</summary>
    public int MemberCount => _group.Members.Count;

    /// <summary>The topics that it consumes or has offsets in.</summary>
    public IReadOnlyList<string> Topics => new TextList(_group.Partitions.Select(each => each.Topic).Distinct());

    /// <summary>Grows whenever the members, or what they consume, change.</summary>
    public long Generation => _group.Generation;

    /// <summary>The members.</summary>
    public IReadOnlyList<GroupMemberDescription> Members => _group.Members;

    /// <summary>How far it is in each partition.</summary>
    public IReadOnlyList<GroupPartition> Partitions => _group.Partitions;

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; }

    /// <summary>Its name.</summary>
    public override string ToString() => Group;

    /// <summary>
    /// Selects the view by the name that the cmdlet was called with, because all rows of a table need the same one.
    /// </summary>
    internal PSObject ToOutput(PSCmdlet cmdlet)
    {
        var output = PSObject.AsPSObject(this);
        if (Display.IsForQueues(cmdlet))
        {
            output.TypeNames.Insert(0, $"{typeof(WiberConsumerGroup)}#Queue");
        }

        return output;
    }
}

/// <summary>What the members of a consumer group are.</summary>
public enum GroupKind
{
    /// <summary>Consumers of Wiber.</summary>
    Wiber,

    /// <summary>Kafka clients.</summary>
    Kafka,

    /// <summary>Workers of a queue, which lease single messages instead of owning partitions.</summary>
    Queue,
}

/// <summary>Whether a consumer group has members, and partitions are changing hands.</summary>
public enum GroupState
{
    /// <summary>A state that this module does not know.</summary>
    Unknown,

    /// <summary>It has no members.</summary>
    Empty,

    /// <summary>Partitions are changing hands.</summary>
    Rebalancing,

    /// <summary>Every partition has its owner.</summary>
    Stable,
}
