using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>The groups as the jobs module sees them. Queues share their table and their lock.</summary>
internal interface IGroupState
{
    /// <summary>Guards <see cref="Table"/> and <see cref="Topics"/>, which a snapshot replaces.</summary>
    public Lock Gate { get; }

    public GroupTable Table { get; }

    public ITopicPartitions Topics { get; }

    /// <summary>Makes a change under the lock, wakes the callers that wait for it, and returns its digest.</summary>
    public ulong Change(LogIndex at, GroupChanges changes, Action<GroupStep> change, long timestampUs);
}
