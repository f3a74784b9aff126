using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Jobs;

/// <summary>On the leader, ends and removes the rows of jobs that retention has passed, and maintains the runs.</summary>
internal sealed class QueueUpkeepJob(RetentionParts parts) : IBackgroundTask
{
    /// <summary>Leaves the lane to the other jobs in time.</summary>
    private const int EntriesPerQueueMax = 20;

    /// <summary>As after a trim, a removed message's id is forgotten, so an ended job waits for the retries of producers.</summary>
    private const long AgeMsMin = 5_000;

    public string Name => "queue_upkeep";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        MessageBroker broker = parts.Broker;
        foreach ((string queue, int[] topics) in parts.IsLeader ? broker.Jobs.ListWithRows() : [])
        {
            long retentionMs = broker.Jobs.FindPolicy(queue) is { } policy ? broker.FindConfig(policy.Topic)?.RetentionMs ?? 0 : 0;
            var command = new MaintainQueue(queue) { ExpiredUs = Math.Max(1, parts.Ages.FindExpired(Math.Max(AgeMsMin, retentionMs)).Us) };
            for (int left = EntriesPerQueueMax; left > 0 && topics.All(parts.IsTopicConfirmed) && broker.Jobs.HasUpkeep(command); left--)
            {
                var batch = ProposalBatch.Of(command);
                yield return batch;
                if (!batch.IsApplied)
                {
                    yield break;
                }
            }
        }

        var runs = new MaintainRuns(Math.Max(0, parts.Ages.FindExpired(AgeMsMin).Us));
        for (int left = EntriesPerQueueMax; left > 0 && parts.IsLeader && broker.Jobs.HasUpkeep(runs); left--)
        {
            var batch = ProposalBatch.Of(runs);
            yield return batch;
            left = batch.IsApplied ? left : 0;
        }
    }
}
