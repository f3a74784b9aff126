using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Protocol.Api;

namespace Wiber.Testing;

/// <summary>The part of <see cref="SampleData"/> that has a declared queue with a job in every state. A job's id names its state.</summary>
public static class JobStateSampleData
{
    public const string Name = "invoices";

    private const int DayMs = 86_400_000;
    private static readonly TimeSpan Delay = TimeSpan.FromDays(360);

    public static IReadOnlyList<string> Topics => [Name, Name + DeadLetter.TopicSuffix, $"{Name}.job-output"];

    public static async Task FillAsync(WiberClient client)
    {
        await client.CreateQueueAsync(Name, QueueSampleData.Policy with { PauseMs = DayMs, PauseMsMax = DayMs });
        await client.StartJobsAsync(
            Name,
            [
                Job("dead"), Job("sent-back"), Job("retrying") with { Key = "acme" }, Job("after-key") with { Key = "acme" },
                Job("postponed"), Job("done"),
            ]);
        await using (GroupConsumer worker = await GroupConsumer.JoinQueueAsync(client, Name))
        {
            _ = worker.HandleAsync(HandleAsync);
            await TestCluster.WaitUntilAsync(
                async () => (await client.GetGroupAsync(Name)).Jobs is { Dead: 2, Retrying: 1, Done: 1, Running: 0 }
                    && await FindAsync(client, "postponed") is [{ State: "postponed" }],
                "every job to reach its state");
        }

        await client.RetryJobsAsync(Name, [(await FindAsync(client, "sent-back"))[0].ToRange()]);
        await client.StartJobAsync(Name, Job("waiting"));
        await (await client.StartJobAsync(Name, Job("cancelled"))).CancelAsync();
        await client.StartJobAsync(Name, Job("delayed") with { Delay = Delay });
    }

    /// <summary>Describes the jobs by offset. The sample outlives its backoffs and delays, so these count as <c>unfinished</c>.</summary>
    public static async Task<string[]> ReadAsync(WiberClient client)
    {
        List<string> lines = [];
        foreach (string id in (string[])["dead", "sent-back", "retrying", "after-key", "postponed", "done", "waiting", "cancelled"])
        {
            lines.AddRange((await FindAsync(client, id)).Select(job => $"{job.Offset} {job.Preview}: {Describe(job)}"));
        }

        FetchAnswer waiting = await client.FetchAsync(PlannedDelivery.WaitingTopic, FetchStart.Earliest);
        bool isKept = waiting.Messages.Any(message => message.GetText() == "delayed") || (await FindAsync(client, "delayed")).Count == 1;
        return [.. lines, $"delayed: {isKept}"];
    }

    private static string Describe(QueueJob job) =>
        $"{(job.State is "waiting" or "retrying" or "postponed" ? "unfinished" : job.State)}, attempts {job.Attempts} {job.LastError}"
            .TrimEnd();

    private static OutgoingMessage Job(string id) => OutgoingMessage.Text(id) with { Id = id };

    private static async Task<IReadOnlyList<QueueJob>> FindAsync(WiberClient client, string id) =>
        (await client.GetJobsAsync(Name, id: id)).Jobs;

    private static Task HandleAsync(Message job, CancellationToken stop)
    {
        switch (job.Id)
        {
            case "dead" or "sent-back":
                job.FailPermanently("no such customer");
                break;
            case "retrying":
                throw new MessageFailedException("timed out");
            case "postponed":
                job.Postpone(Delay);
                break;
        }

        return Task.CompletedTask;
    }
}
