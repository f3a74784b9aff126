using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;

namespace Wiber.BrowserTests;

/// <summary>Creates a queue of nine jobs: one is dead, five are retrying, one is running and two are waiting.</summary>
internal static class FailingQueue
{
    public const string Error = "import.ps1:14: the database rejected the row\nERROR 23503: unknown customer";

    public static async Task CreateAsync(WiberClient client, string queue, string topic)
    {
        const string Worker = "app-1";
        await client.PublishAsync(topic, [.. Enumerable.Range(0, 9).Select(i =>
            OutgoingMessage.Text($"{4711 + i},{19 * (i + 1)}.50,EUR") with { Key = $"customer-{i}", Id = $"row-{i}" })]);
        await client.EnsureQueueAsync(queue, topic);
        GroupAssignment joined = await client.JoinGroupAsync(
            queue, Worker, new GroupJoin { Topics = [topic], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = 5, PauseMs = 600_000, PauseMsMax = 600_000 };
        request = request with { After = (await client.LeaseAsync(queue, Worker, request with { Max = 7 })).Lease };
        JobFailure[] failures = [.. Enumerable.Range(0, 6).Select(i => new JobFailure { Topic = topic, Partition = 0, Offset = i, Reason = Error })];
        await client.LeaseAsync(queue, Worker, request with { Attempts = 1, DeadTopic = $"{topic}-rejected", Failed = failures[..1] });
        await client.LeaseAsync(queue, Worker, request with { Failed = failures[1..] });
    }
}
