using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;

namespace Wiber.Testing;

/// <summary>The part of <see cref="SampleData"/> that requires cluster version 7: a declared queue, and a schedule's run with its record.</summary>
public static class QueueSampleData
{
    private const string Name = "yearly";

    public static IReadOnlyList<string> Topics => [Name, Name + DeadLetter.TopicSuffix, $"{Name}.job-output"];

    /// <summary>The queue's policy. The sample must outlive the default retention.</summary>
    public static QueuePolicy Policy { get; } = new()
    {
        Attempts = 3,
        PauseMs = 4_000,
        PauseMsMax = 50_000,
        TimeLimitMs = 600_000,
        RetentionMs = 3_650 * TimeSpan.MillisecondsPerDay,
        KeepOutput = true,
    };

    public static async Task FillAsync(WiberClient client)
    {
        await client.CreateQueueAsync(Name, Policy);
        await client.CreateScheduleAsync(Name, "0 0 1 1 *", Name, "run", new ScheduleOptions { Paused = true });
        await client.RunScheduleAsync(Name);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(client, Name);
        _ = worker.HandleAsync((job, stop) => job.StoreOutputAsync("exported", stop));
        await ReadAsync(client);
    }

    /// <summary>Returns the policy, and describes the run once it has ended.</summary>
    public static async Task<(QueuePolicy Policy, string Run)> ReadAsync(WiberClient client)
    {
        ScheduleRun run = (await client.GetSchedulesAsync()).Single(each => each.Name == Name).RecentRuns.Single();
        QueueJob job = (await client.WaitForJobsAsync(Name, [run.Job]))[0];
        JobOutput? record = await client.GetLastOutputAsync(job);
        return ((await client.GetQueueAsync(Name)).Policy, $"{job.State} in attempt {record?.Attempt?.Number}: {record?.GetText()}");
    }
}
