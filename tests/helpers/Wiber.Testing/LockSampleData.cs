using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Testing;

/// <summary>
/// The part of <see cref="SampleData"/> that requires cluster version 6: a key in two partitions, a group's start, and a skipped occurrence.
/// </summary>
public static class LockSampleData
{
    private const string Locks = "locks";
    private const string Sync = "sync";

    public static IReadOnlyList<string> Topics => [Locks, Sync];

    public static async Task FillAsync(WiberClient client)
    {
        OutgoingMessage value = OutgoingMessage.Text("old") with { Key = "lock" };
        await client.CreateTopicAsync(new NewTopic { Topic = Locks, Partitions = 2, CleanupPolicy = CleanupPolicies.Compact });
        await client.PublishAsync(Locks, value, partition: 0);

        // Only a mirror or a Kafka producer can put a key in a second partition.
        await client.PublishBatchAsync(Locks, 1, [value with { HeaderList = [new("wiber-mirror-offset", "0")] }]);
        await client.PublishAsync(Locks, value with { Payload = "new"u8.ToArray(), ExpectedOffset = 0 }, partition: 1);

        await client.CreateTopicAsync(new NewTopic { Topic = Sync, DeleteFinished = true });
        await client.PublishAsync(Sync, "unclaimed");
        await client.CommitAsync(Sync, new GroupCommit { Offsets = [new() { Topic = Sync, Partition = 0, Offset = 1, StartOffset = 1 }] });
        await client.CreateScheduleAsync(Sync, "* * * * * *", Sync, "run", new ScheduleOptions { SkipIfUnfinished = true });
        await TestCluster.WaitUntilAsync(() => HasSkippedAsync(client), "a skipped occurrence");
        await client.PauseScheduleAsync(Sync);
    }

    /// <summary>Describes what the cluster has of the data.</summary>
    public static async Task<string> ReadAsync(WiberClient client)
    {
        FetchAnswer current = await client.FetchAsync(Locks, FetchStart.Last(1), filter: new() { Key = "lock", Current = true });
        TopicDescription topic = await client.GetTopicAsync(Sync);
        return $"lock: {current.Messages[0].GetText()}, {topic.UnclaimedCount} of {topic.MessageCount} unclaimed, "
            + $"skipped: {await HasSkippedAsync(client)}";
    }

    private static async Task<bool> HasSkippedAsync(WiberClient client) => (await client.GetSchedulesAsync()).Any(each => each.Skipped > 0);
}
