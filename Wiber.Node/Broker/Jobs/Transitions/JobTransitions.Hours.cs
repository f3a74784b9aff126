using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

// Counts the jobs of an entry for the history of their queue. The rows change once per topic, not once per job.
internal sealed partial class JobTransitions
{
    private (int Topic, long Done, long Dead) _ended;

    protected override void StoreTotals()
    {
        StoreHour();
        base.StoreTotals();
    }

    private void CountInHour(JobId job, int done, int dead)
    {
        if (job.Partition.Topic != _ended.Topic)
        {
            StoreHour();
        }

        _ended = (job.Partition.Topic, _ended.Done + done, _ended.Dead + dead);
    }

    private void StoreHour()
    {
        if (_ended.Done + _ended.Dead > 0 && Step.Table.Supports(ClusterFeature.QueueHistory))
        {
            Edit.OpenRows(_ended.Topic).CountOutcomes(Step.TimestampUs, _ended.Done, _ended.Dead);
        }

        _ended = default;
    }
}
