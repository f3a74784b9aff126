using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Security;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.Jobs;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Quotas;

/// <summary>Goal: a team's quotas cover its queues, whichever of its tokens declared them and however a job waits.</summary>
public sealed class QueueQuotaTests(TeamsNode node) : IClassFixture<TeamsNode>
{
    private static readonly OutgoingMessage Tomorrow = OutgoingMessage.Text("call") with { Delay = TimeSpan.FromDays(1) };

    [Fact]
    public async Task Delayed_jobs_and_messages_share_a_quota_until_they_are_released()
    {
        using Team shop = await node.AddTeamAsync(("delayed_messages", 3));
        using var bench = new RunBench(node.Http.BaseAddress!, shop.Token);
        await shop.Client.CreateQueueAsync(shop.Name);
        await shop.Client.PublishAsync(shop.Name, Tomorrow with { Id = "message" });
        await bench.StartAsync(shop.Name, "", "parent");
        await bench.StartAsync(shop.Name, $"after={shop.Name}/parent", "before");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(shop.Used(OwnedResource.DelayedMessages) == 1), "the message");
        IReadOnlyList<JobHandle> jobs = await shop.Client.StartJobsAsync(shop.Name, [Tomorrow, Tomorrow with { Delay = null }, Tomorrow]);
        await bench.StartAsync(shop.Name, $"after={shop.Name}/parent", "after");

        Assert.Equal(3, shop.Used(OwnedResource.DelayedMessages));
        await AssertRejectedAsync(() => shop.Client.StartJobAsync(shop.Name, Tomorrow));
        await AssertRejectedAsync(() => shop.Client.PublishAsync(shop.Name, Tomorrow));
        (int status, _) = await shop.SendAsync(
            $"POST /v1/topics/{shop.Name}/messages", """{"payload":1,"headers":{"wiber-job-due":"99999999999999999"}}""");
        Assert.Equal(409, status);
        Assert.Contains(
            $"wiber_queue_jobs{{group=\"{shop.Name}\",state=\"waiting\"}} 7",
            (await shop.SendAsync("GET /metrics")).Text,
            StringComparison.Ordinal);

        await jobs[0].CancelAsync();
        await shop.Client.StartJobAsync(shop.Name, Tomorrow);
        await shop.Admin.ReleaseUsageAsync(shop.Name, ["delayed_messages"], default);

        Assert.True(await jobs[2].GetAsync() is { State: "cancelled", ChangedBy: "admin" });
        Assert.Equal(["before", "after"], (await shop.Client.GetJobsAsync(shop.Name, "postponed")).Jobs.Select(job => job.Preview));
    }

    [Fact]
    public async Task The_queue_of_a_teams_admin_passes_to_the_token_with_the_quota()
    {
        using Team lead = await node.AddTeamAsync();
        using var shop = new RunBench(node.Http.BaseAddress!, await AddWriterAsync(lead, "shop", ("stored_bytes", 10_000), ("groups", 9)));
        using var worker = new RunBench(node.Http.BaseAddress!, await AddWriterAsync(lead, "worker"));
        string queue = lead.Name;
        await lead.Client.CreateQueueAsync(queue, new QueuePolicy { Attempts = 1 });
        await worker.StartAsync(queue, "", "first");
        await shop.Client.StartJobAsync(queue, OutgoingMessage.Text(new string('x', 6_000)));
        await TestCluster.WaitUntilAsync(() => Task.FromResult(OwnerOf(queue) == $"{lead.Name}shop"), "the handover");

        await AssertRejectedAsync(() => shop.Client.StartJobAsync(queue, OutgoingMessage.Text(new string('x', 6_000))));
        await worker.RunNextAsync(queue, fails: true);
        await shop.LeaseAsync(queue);

        Assert.Equal($"{lead.Name}shop", OwnerOf($"{queue}.dead"));
        Assert.Equal($"{lead.Name}shop", node.Broker.Owners.Find(OwnedResource.Groups, queue)?.Owner);
    }

    [Fact]
    public async Task A_release_keeps_what_a_token_got_from_its_teams_admin()
    {
        using Team lead = await node.AddTeamAsync();
        (string queue, string owner) = (lead.Name, $"{lead.Name}worker");
        using WiberClient worker = node.ClientOf(await AddWriterAsync(lead, "worker", ("group_members", 9), ("delayed_messages", 9)));
        await lead.Client.CreateQueueAsync(queue);
        JobHandle job = await lead.Client.StartJobAsync(queue, Tomorrow);
        await lead.Client.PublishAsync(queue, Tomorrow);
        await worker.StartJobAsync(queue, Tomorrow);
        GroupAssignment joined = await worker.JoinGroupAsync(queue, "w", new GroupJoin { Topics = [queue], Queue = true });
        await worker.LeaveGroupAsync(queue, "w", joined.JoinedAt);
        Assert.Equal((owner, owner), (OwnerOf(queue), node.Broker.Owners.Find(OwnedResource.Groups, queue)?.Owner));

        await lead.Admin.ReleaseUsageAsync(owner, ["delayed_messages", "topics", "groups"], default);

        Assert.Equal("postponed", (await job.GetAsync()).State);
    }

    [Theory]
    [InlineData("has a quota")]
    [InlineData("got it by a transfer")]
    [InlineData("is not an admin")]
    public async Task A_topic_stays_with_an_owner_that(string reason)
    {
        using Team lead = await node.AddTeamAsync(reason == "has a quota" ? [("topics", 9)] : []);
        using WiberClient shop = node.ClientOf(await AddWriterAsync(lead, "shop", ("stored_bytes", 10_000)));
        using WiberClient creator = node.ClientOf(reason == "is not an admin" ? await AddWriterAsync(lead, "other") : lead.Token);
        await creator.PublishAsync(lead.Name, "creates the topic");
        await lead.Admin.SetQuotasAsync(lead.Name, [("schedules", 1)], [], reason == "got it by a transfer" ? [lead.Name] : [], default);
        string? owner = OwnerOf(lead.Name);

        // A claim precedes the batch that causes it.
        await shop.PublishAsync(lead.Name, "uses it");

        Assert.NotNull(owner);
        Assert.Equal(owner, OwnerOf(lead.Name));
    }

    [Fact]
    public async Task The_letter_of_a_cancelled_job_follows_the_retention_and_that_of_a_dead_job_stays()
    {
        using Team shop = await node.AddTeamAsync();
        using var bench = new RunBench(node.Http.BaseAddress!, shop.Token);
        await shop.Client.CreateQueueAsync(shop.Name, new QueuePolicy { Attempts = 1, RetentionMs = 1_000 });
        OutgoingMessage job = OutgoingMessage.Text(new string('x', 100_000));
        JobHandle second = (await shop.Client.StartJobsAsync(shop.Name, [job, job]))[1];
        await bench.RunNextAsync(shop.Name, fails: true);
        await bench.RunNextAsync(shop.Name, fails: true);
        Assert.InRange(shop.Used(OwnedResource.StoredBytes), 400_000, 410_000);

        await second.CancelAsync();

        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.FindTopic($"{shop.Name}.dead")!.Partitions[0].MessageCount == 1), "the retention");
        Assert.NotNull(node.Broker.FindMessage($"{shop.Name}.dead", 0, 0));
        Assert.Equal("cancelled", (await second.GetAsync()).State);
        Assert.InRange(shop.Used(OwnedResource.StoredBytes), 200_000, 210_000);
    }

    private static async Task AssertRejectedAsync(Func<Task> request) =>
        Assert.Equal("quota_exceeded", (await Assert.ThrowsAsync<WiberApiException>(request)).Code);

    private string? OwnerOf(string topic) => node.Broker.Owners.Find(OwnedResource.Topics, topic)?.Owner;

    private async Task<string> AddWriterAsync(Team team, string suffix, params (string Resource, long? Max)[] quotas)
    {
        string token = await node.AddTokenAsync(
            team.Name + suffix, ApiRole.Write, TokenRights.Of(ApiRole.Write, [$"{team.Name}*"], [$"{team.Name}*"]));
        if (quotas.Length > 0)
        {
            await team.Admin.SetQuotasAsync(team.Name + suffix, quotas, [], [], default);
        }

        return token;
    }
}
