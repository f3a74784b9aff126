using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;
using Wiber.Tui.Handlers;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>Each test uses one name for its topic, its queue and a token that is limited to them.</summary>
public sealed class JobOutputTests(TwoTeamsNode node) : IClassFixture<TwoTeamsNode>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));
    private readonly WiberClient _admin = node.ClientOf(node.TokenOf(ApiRole.Admin));

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _admin.Dispose();
    }

    [Fact]
    public async Task The_last_attempts_output_is_bounded_and_readable_only_with_the_rights_on_its_job()
    {
        QueueJob job = await RunAsync("twice", async (message, stop) =>
        {
            await Assert.ThrowsAsync<ArgumentException>(() => message.StoreOutputAsync(new string('x', JobOutput.BytesMax + 1), stop));
            await message.StoreOutputAsync($"attempt {message.Attempt}", stop);
            Assert.Equal(2, message.Attempt);
        });

        using WiberClient reader = node.ClientOf(await node.AddTokenAsync("reader", ApiRole.Read, TokenRights.Of(ApiRole.Read, ["twice"])));
        Assert.Equal("attempt 2", (await reader.GetJobOutputAsync(job))!.GetText());
        Assert.True(node.Broker.FindConfig("twice.job-output") is { HasRetention: true, RetentionMs: > 0, RetentionBytes: > 0 });
        foreach (string token in (string[])[node.TeamToken, await node.AddTokenAsync("watcher", ApiRole.Monitor, TokenRights.Of(ApiRole.Monitor))])
        {
            using WiberClient other = node.ClientOf(token);
            Assert.Equal("forbidden", (await Assert.ThrowsAsync<WiberApiException>(() => other.GetJobOutputAsync(job))).Code);
        }
    }

    [Theory]
    [InlineData("team-secret", false)]
    [InlineData("team-open", true)]
    public void A_rule_that_denies_a_topic_also_denies_its_output(string topic, bool isAllowed)
    {
        var rights = new TokenRights(
            [new(AccessOperation.Read, ResourceKind.Topic, "team-", true), new(AccessOperation.Read, ResourceKind.Topic, "team-secret", false, true)]);

        Assert.Equal(isAllowed, rights.Allows(AccessOperation.Read, ResourceKind.Topic, topic + JobOutput.TopicSuffix));
    }

    [Fact]
    public async Task A_worker_that_stores_nothing_leaves_no_record()
    {
        Assert.Null(await _admin.GetJobOutputAsync(await RunAsync("plain", (_, _) => Task.CompletedTask)));
        Assert.Empty((await _admin.FetchAsync("plain.job-output", FetchStart.Earliest)).Messages);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(JobOutput.BytesMax / 3, false)]
    [InlineData(JobOutput.BytesMax, true)]
    public async Task A_programs_text_is_truncated_between_characters(int count, bool isTruncated)
    {
        var captured = new CapturedOutput();
        captured.Add(Encoding.UTF8.GetBytes(new string('€', count)));

        JobOutput? output = await _admin.GetJobOutputAsync(await RunAsync($"text{count}", (job, _) =>
        {
            captured.Keep(job.Job!, isComplete: true);
            return Task.CompletedTask;
        }, keepsOutput: true));

        Assert.Equal(isTruncated, output!.Truncated);
        Assert.Matches(isTruncated ? @"^€{80000,}\n\[\.\.\. output omitted \.\.\.\]\n€{80000,}$" : $"^€{{{count}}}$", output.GetText());
    }

    [Fact]
    public async Task Rejected_output_keeps_its_job_unacknowledged_and_late_output_replaces_nothing()
    {
        await _admin.CreateTopicAsync(new NewTopic { Topic = "late.job-output", CleanupPolicy = CleanupPolicies.Delete });
        await _admin.PublishAsync("late", "job");
        await node.StoreOldQueueAsync("late", "late");
        var join = new GroupJoin { Topics = ["late"], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await _admin.JoinGroupAsync("late", "m", join)).JoinedAt, After = 0 };
        LeaseResponse lease = await _admin.LeaseAsync("late", "m", poll with { Max = 1 }, TimeSpan.FromSeconds(30));
        var job = new JobRange { Topic = "late", Partition = lease.Messages[0].Partition, Offset = 0 };
        async Task<QueueJob> ReadAsync() => (await _admin.SendJobsAsync("late", "status", [job], _deadline.Token))[0];
        Task FinishAsync(byte value) => _admin.LeaseAsync(
            "late", "m", poll with { After = lease.Lease, Acknowledged = [job], Output = new() { Job = job, Payload = new[] { value } } });

        Assert.Contains("not compacted", (await Assert.ThrowsAsync<WiberApiException>(() => FinishAsync(0xFD))).Message);
        Assert.Equal("running", (await ReadAsync()).State);

        await _admin.DeleteTopicAsync("late.job-output");
        await FinishAsync(0xFE);
        await FinishAsync(0xFF);
        Assert.Equal([0xFE], (await _admin.GetJobOutputAsync(await ReadAsync()))!.Payload.ToArray());
    }

    private async Task<QueueJob> RunAsync(string name, Func<Message, CancellationToken, Task> handle, bool keepsOutput = false)
    {
        using WiberClient client = node.ClientOf(await node.AddTokenAsync(name, ApiRole.Write, TokenRights.Of(ApiRole.Write, [name], [name])));
        PublishAnswer sent = await client.PublishAsync(name, "job");
        await _admin.EnsureQueueAsync(name);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(client, name, new()
        {
            Topics = [name],
            Queue = true,
            KeepOutput = keepsOutput,
            SessionTimeout = TimeSpan.FromMinutes(5),
            Retry = new RetryOptions { Attempts = 2, FirstPause = TimeSpan.Zero },
        });
        _ = worker.HandleAsync(handle, _deadline.Token);
        QueueJob job = Assert.Single(
            await client.WaitForJobsAsync(name, [new() { Topic = name, Partition = sent.Partition, Offset = 0 }], null, _deadline.Token));
        Assert.Equal(("done", null), (job.State, job.LastError));
        return job;
    }
}
