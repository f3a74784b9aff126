using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Client.Security;
using Wiber.Node.Broker.Model;

namespace Wiber.NodeTests.Api.Quotas;

/// <summary>Goal: the records of jobs stay within the quota of their queue's owner, and the jobs are acknowledged anyway.</summary>
public sealed class RecordQuotaTests(TeamsNode node) : IClassFixture<TeamsNode>
{
    private const int Quota = 100_000;

    [Theory]
    [InlineData(null)]
    [InlineData(ApiRole.Write)]
    [InlineData(ApiRole.Admin)]
    public async Task Output_that_exceeds_the_quota_is_omitted_whichever_token_the_worker_has(ApiRole? worker)
    {
        using Team shop = await node.AddTeamAsync(("stored_bytes", Quota));
        using WiberClient client = node.ClientOf(worker is { } role ? node.TokenOf(role) : shop.Token);
        await shop.Admin.CreateQueueAsync(shop.Name);
        await shop.Client.PublishBatchAsync(shop.Name, 0, ["a", "b", "c", "d"]);

        JobOutput?[] records = await RunAsync(client, shop.Name, 60_000, 60_000, 10_000, 0);

        Assert.Equal(
            [(60_000, false), (0, true), (10_000, false), (0, false)],
            records.Select(each => (each!.Payload.Length, each.Truncated)));
        Assert.All(records, record => Assert.Equal(1, record!.Attempt!.Number));
        Assert.InRange(shop.Used(OwnedResource.StoredBytes), 70_000, Quota);
    }

    [Theory]
    [InlineData(15_000, true)]
    [InlineData(5_000, false)]
    public async Task Over_the_quota_a_record_is_empty_and_from_twice_the_quota_there_is_none(long quota, bool hasRecord)
    {
        using Team shop = await node.AddTeamAsync();
        await shop.Admin.CreateQueueAsync(shop.Name);
        await shop.Client.PublishAsync(shop.Name, new string('x', 20_000));
        await shop.Admin.SetQuotasAsync(shop.Name, [("stored_bytes", quota)], [], [], default);

        JobOutput? record = Assert.Single(await RunAsync(shop.Client, shop.Name, 10));

        Assert.Equal(hasRecord ? true : null, record?.Truncated);
    }

    /// <summary>Acknowledges one job for each size of output in one request, and returns the records.</summary>
    private static async Task<JobOutput?[]> RunAsync(WiberClient client, string queue, params int[] sizes)
    {
        var join = new GroupJoin { Topics = [queue], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await client.JoinGroupAsync(queue, "m", join)).JoinedAt, After = 0 };
        LeaseResponse lease = await client.LeaseAsync(queue, "m", poll with { Max = sizes.Length }, TimeSpan.FromSeconds(60));
        JobRange[] jobs = [.. lease.Messages.Select(job => new JobRange { Topic = queue, Partition = 0, Offset = job.Offset })];
        var attempt = new JobAttempt { Number = 1, Host = "host", ProcessId = 1, StartedAt = DateTimeOffset.UtcNow, DurationMs = 1 };
        JobOutput[] outputs = [.. jobs.Zip(sizes, (job, size) => new JobOutput { Job = job, Payload = new byte[size], Attempt = attempt })];
        await client.LeaseAsync(queue, "m", poll with { After = lease.Lease, Acknowledged = jobs, Outputs = outputs });

        IReadOnlyList<QueueJob> ended = await client.SendJobsAsync(queue, "status", jobs, default);
        Assert.All(ended, job => Assert.Equal("done", job.State));
        return await Task.WhenAll(ended.Select(job => client.GetJobOutputAsync(job)));
    }
}
