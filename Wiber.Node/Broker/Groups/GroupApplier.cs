using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;

namespace Wiber.Node.Broker.Groups;

/// <summary>Applies what an entry does to groups.</summary>
internal sealed class GroupApplier(GroupStep step)
{
    public GroupOutcome Apply(GroupCommand command) => command switch
    {
        JoinGroup join => new MembershipApplier(step).Join(join),
        LeaveGroup leave => new MembershipApplier(step).Leave(leave),
        ReleasePartitions release => new MembershipApplier(step).Release(release),
        PauseGroup pause => new MembershipApplier(step).Pause(pause),
        DeclareQueue declare => new MembershipApplier(step).Declare(declare),
        CommitOffsets commit => new OffsetApplier(step).Commit(commit),
        ResetOffsets reset => new OffsetApplier(step).Reset(reset),
        DeleteGroup delete => new OffsetApplier(step).Delete(delete),
        UpdateKafkaMember update => KafkaReconciler.Apply(step, update),
        CompleteRebalance complete => new ClassicApplier(step).Complete(complete),
        RemoveClassicMembers remove => new ClassicApplier(step).Remove(remove),
        ReplaceClassicMember replace => new ClassicApplier(step).Replace(replace),
        CommitClassicOffsets commit => new ClassicApplier(step).Commit(commit),
        ForgetOffsets forget => new ClassicApplier(step).Forget(forget),
        ExpireGroup expire => new ClassicApplier(step).Expire(expire),
        _ => JobEngine.Apply(step, command),
    };

    public void CommitStaged(CommitClassicOffsets command) => StagedOffsets.Commit(step, command);

    /// <summary>A topic of this name is there now or has more partitions.</summary>
    public void ApplyTopicChange(string topic)
    {
        IEnumerable<ConsumerGroup> queues = step.Table.Supports(ClusterFeature.AddedPartitions) && step.Topics.FindTopic(topic) is { } shape
            ? step.Table.ReadersOf(shape.Topic).Where(group => group.Queue is not null)
            : [];
        foreach (ConsumerGroup group in Sort(step.Table.Active.Union(step.Table.Queues).Where(group => group.IsSubscribed(topic)).Union(queues)))
        {
            GroupEdit edit = step.Edit(group);
            if (group.Queue is not null)
            {
                var offsets = new OffsetApplier(step);
                offsets.StartQueue(edit, group.IsSubscribed(topic) ? [topic] : [], atLatest: false);
                offsets.StartAddedPartitions(edit);
            }

            edit.Rebalance(step.Topics);
            edit.Complete();
        }
    }

    /// <summary>A topic is gone: so are the ownership of its partitions and the offsets in them.</summary>
    public void ApplyTopicDeletion(int topic)
    {
        foreach (ConsumerGroup group in Sort(step.Table.ReadersOf(topic)))
        {
            TopicPartition[] owned = group.Ownerships.Count == 0 ? [] : OfTopic(group.Ownerships.Keys, topic);
            TopicPartition[] committed = OfTopic(group.Offsets.Keys, topic);
            GroupEdit edit = step.Edit(group);
            Array.ForEach(owned, edit.RemoveOwnership);
            Array.ForEach(committed, partition => edit.SetOffset(partition, null));
            if (group.Queue?.Policy is { } policy && (step.Topics.FindTopic(policy.Topic)?.Topic ?? topic) == topic)
            {
                edit.SetPolicy(null);
            }

            // What members have of other topics may be evened out now.
            edit.Rebalance(step.Topics);
            edit.Complete();
            step.RemoveIfVoid(group);
        }
    }

    private static TopicPartition[] OfTopic(IEnumerable<TopicPartition> partitions, int topic) =>
        [.. partitions.Where(partition => partition.Topic == topic).Order()];

    private static ConsumerGroup[] Sort(IEnumerable<ConsumerGroup> groups) => [.. groups.OrderBy(group => group.Name, StringComparer.Ordinal)];
}
