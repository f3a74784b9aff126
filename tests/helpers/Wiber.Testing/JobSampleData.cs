using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Protocol.Api;

namespace Wiber.Testing;

/// <summary>The part of <see cref="SampleData"/> that requires cluster version 5: job counts, a limit, a schedule and a quota.</summary>
public static class JobSampleData
{
    /// <summary>The name of the topic, its queue and its schedule.</summary>
    public const string Name = "nightly";

    /// <summary>Stores the data. The quota belongs to the token of <see cref="TeamSampleData"/>.</summary>
    public static async Task FillAsync(TestCluster cluster)
    {
        WiberClient client = cluster.Client;
        await client.CreateTopicAsync(new NewTopic { Topic = Name, DeleteFinished = true });
        await client.PublishAsync(Name, [OutgoingMessage.Text("waiting"), OutgoingMessage.Text("cancelled")]);
        await client.EnsureQueueAsync(Name);
        await client.JoinGroupAsync(Name, "worker", new GroupJoin { Topics = [Name], Queue = true });
        await client.CancelJobsAsync(Name, [new JobRange { Topic = Name, Partition = 0, Offset = 1 }]);
        await client.LimitQueueAsync(Name, maxRunning: 3);
        await client.CreateScheduleAsync(
            Name, "0 2 * * *", Name, OutgoingMessage.Text("run"), new ScheduleOptions { TimeZone = "Europe/Berlin", Paused = true });

        using HttpClient http = cluster.CreateHttpClient();
        using HttpResponseMessage response =
            await http.PatchAsJsonAsync(new Uri(cluster.Address("n1").ClientUri, "/v1/quotas/team"), new { quotas = new { topics = 7 } });
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Describes what the cluster has of the data.</summary>
    public static async Task<string[]> ReadAsync(TestCluster cluster)
    {
        WiberClient client = cluster.Client;
        QueueJobs jobs = (await client.GetGroupAsync(Name)).Jobs!;
        QueueJob waiting = (await client.GetJobsAsync(Name, "waiting")).Jobs.Single();
        Schedule schedule = (await client.GetSchedulesAsync()).Single(each => each.Name == Name);
        using HttpClient http = cluster.CreateHttpClient();
        var report = await http.GetFromJsonAsync<JsonElement>(new Uri(cluster.Address("n1").ClientUri, "/v1/quotas"));
        LimitUsage quota = report.GetProperty("usage").Deserialize(WiberJsonContext.Default.IReadOnlyListLimitUsage)!
            .Single(each => each is { Owner: "team", Max: not null });
        return
        [
            $"deletes finished: {(await client.GetTopicAsync(Name)).DeleteFinished}",
            $"offset {waiting.Offset} waits, {jobs.Cancelled} cancelled, limit {jobs.MaxRunning}",
            $"{schedule.Cron} in {schedule.TimeZone}, paused: {schedule.Paused}",
            $"{quota.Max} {quota.Resource}",
        ];
    }
}
