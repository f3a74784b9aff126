using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

// Batches whose jobs join a run.
internal sealed partial class BatchApplier
{
    /// <summary>
    /// A child whose id the topic knows, but its parent does not, would be dropped without counting in the run.
    /// </summary>
    private ChildPlan PlanChildren(ApplyStep step, MessageBatchReader batch, LogIndex at)
    {
        RunLink link = JobStart.ReadParent(batch, state.ClusterVersion);
        var children = new Child[batch.Count];
        for (MessageBatchReader each = batch; each.MoveNext();)
        {
            MessageView message = each.Current;
            children[each.Position] = new Child(
                message.Id.IsEmpty ? null : KeyHash.Of(step.Topic.Number, message.Id),
                JobArrival.Of(message, default, each.CurrentBytes.Length, new JobStart { Parent = link }),
                Crc32C.Compute(message.Payload),
                message.Id.IsEmpty && ClusterFeature.JobConditions.IsIn(state.ClusterVersion)
                    ? JobTypeNames.Read(message) ?? JobTypeNames.None
                    : null);
        }

        var first = new JobId(new TopicPartition(step.Topic.Number, step.Partition.Partition), step.Partition.EndOffset);
        ChildPlan plan = state.JobEngine.PlanChildren(link, first, children, at);
        while (plan.Rejection is null && batch.MoveNext())
        {
            if (!plan.Outcomes[batch.Position].Duplicate && !batch.Current.Id.IsEmpty
                && TryFindId(step.Topic.Number, batch.Current.Id, out _))
            {
                plan.Rejection = ApplyStatus.IdOutsideRun;
            }
        }

        return plan;
    }

    /// <summary>Adds the ids of the new children, and returns the outcomes; null if no message is a duplicate.</summary>
    private MessageOutcome[]? AddChildIds(PartitionState partition, MessageBatchReader batch, ChildPlan plan, out int storedCount)
    {
        while (batch.MoveNext())
        {
            if (plan.Outcomes[batch.Position] is { Duplicate: false } outcome && !batch.Current.Id.IsEmpty)
            {
                AddId(partition, batch.Current, outcome.Offset);
            }
        }

        storedCount = plan.Added.Count;
        return storedCount == batch.Count ? null : plan.Outcomes;
    }

    /// <summary>Finds the new messages with an id of the form <c>SCHEDULE@TIME/TEXT</c>.</summary>
    private void NotePrefixed(ApplyStep step, MessageBatchReader batch, SkippedPositions? skipped, long offset)
    {
        List<(string Run, long Offset)>? found = null;
        while (batch.MoveNext())
        {
            if (skipped?.Contains(batch.Position) != true)
            {
                ReadOnlySpan<byte> run = batch.Current.Id[..Math.Max(0, batch.Current.Id.IndexOf((byte)'/'))];
                if (run.Contains((byte)'@'))
                {
                    (found ??= []).Add((Encoding.UTF8.GetString(run), offset));
                }

                offset++;
            }
        }

        var partition = new TopicPartition(step.Topic.Number, step.Partition.Partition);
        foreach (IGrouping<string, JobId> jobs in
            found?.GroupBy(each => each.Run, each => new JobId(partition, each.Offset)) ?? [])
        {
            if (state.Schedules.FindRecent(jobs.Key) is { } recent)
            {
                state.JobEngine.AddPrefixed(recent, [.. jobs], step.Entry, state.Changes.Groups);
            }
        }
    }
}
