using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;

namespace Wiber.Testing;

/// <summary>
/// The part of <see cref="SampleData"/> that requires cluster version 8. The run <c>ended</c> has a dead child and a follow-up that has
/// run. The run <c>open</c> has a delayed child and a follow-up that waits for it.
/// </summary>
public static class RunSampleData
{
    public const string Name = "nights";

    public static IReadOnlyList<string> Topics => [Name, Name + DeadLetter.TopicSuffix, $"{Name}.job-output"];

    public static async Task FillAsync(WiberClient client)
    {
        await client.CreateQueueAsync(Name, QueueSampleData.Policy);
        await client.StartJobsAsync(Name, [Job("ended"), Job("open")]);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(client, Name);
        _ = worker.HandleAsync((job, stop) => HandleAsync(client, job, stop));
        await TestCluster.WaitUntilAsync(
            async () => (await client.GetGroupAsync(Name)).Jobs is { Dead: 1, Done: 5, Running: 0 }, "every job to reach its state");

        // From cluster version 9 on, the run stores that a job has been dead and has run again.
        QueueJob dead = (await client.GetJobsAsync(Name, state: "dead")).Jobs.Single();
        await client.RetryJobsAsync(Name, [dead.ToRange()]);
        await TestCluster.WaitUntilAsync(async () => (await client.GetGroupAsync(Name)).Jobs is { Dead: 1 }, "the job to die again");
    }

    /// <summary>Describes each run and its jobs.</summary>
    public static async Task<string[]> ReadAsync(WiberClient client)
    {
        List<string> lines = [];
        foreach (string id in (string[])["ended", "open"])
        {
            JobPage page = await client.GetRunAsync($"{Name}/{id}");
            lines.Add($"{id}: {page.Run!.State}, {page.Run.Done} done, {page.Run.Dead} dead, {page.Run.Unfinished} unfinished");
            lines.AddRange(page.Jobs.OrderBy(job => job.Offset).Select(job => $"{job.Id}: {job.State}"));
        }

        return [.. lines];
    }

    /// <summary>Replays all jobs and ends the delay, and describes the counts that each follow-up then receives.</summary>
    public static async Task<string[]> RerunAsync(WiberClient client)
    {
        await client.ResetGroupAsync(Name, new GroupReset { Topic = Name, To = "earliest" });
        QueueJob late = (await client.GetRunAsync($"{Name}/open")).Jobs.Single(job => job.Id == "open/late");
        await client.RetryJobsAsync(Name, [late.ToRange()]);
        var received = new ConcurrentBag<string>();
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(client, Name);
        _ = worker.HandleAsync((job, _) =>
        {
            if (job.Run is { } run)
            {
                received.Add($"{job.Id}: {run}");
            }

            return Task.CompletedTask;
        });
        await TestCluster.WaitUntilAsync(() => Task.FromResult(received.Count == 2), "both follow-ups to run");
        return [.. received.Order(StringComparer.Ordinal)];
    }

    private static OutgoingMessage Job(string id) => OutgoingMessage.Text(id) with { Id = id };

    private static async Task HandleAsync(WiberClient client, Message job, CancellationToken stop)
    {
        if (job.Id is "ended" or "open")
        {
            OutgoingMessage second = job.Id == "ended" ? Job("bad") : Job("late") with { Delay = TimeSpan.FromDays(360) };
            await client.StartChildrenAsync(Name, job.JobName!, [Job("good"), second], stop);
            await client.StartJobAfterAsync(Name, job.JobName!, Job("summary"), stop);
        }
        else if (job.GetText() == "bad")
        {
            job.FailPermanently("no such customer");
        }
    }
}
