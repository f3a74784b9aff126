using Wiber.Client;
using Wiber.Client.Api.Groups;

namespace Wiber.Testing.Jobs;

/// <summary>A worker on the host night-1 that records one failed attempt at a topic's first job, dead-letters it, and leaves.</summary>
public static class FailingWorker
{
    public static async Task RunAsync(WiberClient client, string topic, string queue, byte[]? output = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        await client.EnsureQueueAsync(queue, topic);
        string member = $"run-{Guid.NewGuid():N}";
        GroupAssignment joined = await client.JoinGroupAsync(
            queue, member, new GroupJoin { Topics = [topic], Queue = true, Client = "night-1/42", SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = 1 };
        request = request with { After = (await client.LeaseAsync(queue, member, request with { Max = 1 })).Lease };
        var record = new JobOutput
        {
            Job = new JobRange { Topic = topic, Partition = 0, Offset = 0 },
            Payload = output ?? "\e[31m<b>disk</b> full\e[0m"u8.ToArray(),
            Attempt = new() { Number = 1, StartedAt = DateTimeOffset.UtcNow, DurationMs = 3_000, Host = "night-1", ProcessId = 42, Failed = true },
        };
        await client.LeaseAsync(queue, member, request with { Outputs = [record] });
        await client.LeaseAsync(
            queue, member, request with { Failed = [new JobFailure { Topic = topic, Partition = 0, Offset = 0, Reason = "exit code 1" }] });
        await client.LeaveGroupAsync(queue, member, joined.JoinedAt);
    }
}
