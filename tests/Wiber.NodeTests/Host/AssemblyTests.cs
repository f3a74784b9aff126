using Wiber.Node.Background;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Host;

public sealed class AssemblyTests(SingleNode node) : IClassFixture<SingleNode>
{
    /// <summary>The names are released labels of a metric. Jobs that only report or tidy have no effect that the simulator checks.</summary>
    [Fact]
    public void The_daemon_schedules_every_background_job() => Assert.Equal(
        "archive bootstrap clock cluster_version compaction consumer_watch delayed_delivery disk_watch entry_ages expiry_report "
        + "failing_workers finished_retention follow_expiry forgotten_dead_jobs gap_risks group_expiry health_log key_index log_retention "
        + "marker memory_trim producer_expiry progress_expiry queue_upkeep reclaim recovery scrub segment_check "
        + "segment_removal session_expiry skip_watch "
        + "snapshot_expiry space_release start_deadlines state_digest state_shrink time_gaps topic_retention transaction_timeouts usage",
        string.Join(' ', node.Get<JobRunner>().LastSuccess.Keys.Order(StringComparer.Ordinal)));
}
