using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Testing.Jobs;

/// <summary>Fills a declared queue with failed jobs, without running a handler.</summary>
public static class DeadJobs
{
    public const string Offline = "the database is offline";
    public const string NoAccount = "customer … has no account";
    public const string DiskFull = "the disk is full";

    /// <summary>
    /// Declares a queue with the dead jobs c0, c1 and so on. Three in five have the first cause, and only the last has the third.
    /// </summary>
    public static async Task CreateAsync(WiberClient client, string queue, int count)
    {
        ArgumentNullException.ThrowIfNull(client);
        await client.CreateQueueAsync(queue, new QueuePolicy { Attempts = 1 });
        foreach (int[] page in Enumerable.Range(0, count).Chunk(1_000))
        {
            await client.StartJobsAsync(
                queue, [.. page.Select(i => OutgoingMessage.Text($"row {i}") with { Id = $"c{i}", Key = $"shop-{i}" })]);
        }

        await EndAsync(client, queue, count, job => job.Offset == count - 1 ? DiskFull
            : job.Offset % 5 < 3 ? Offline
            : $"customer {job.Id} has no account");
    }

    /// <summary>Leases the next jobs of a queue, and fails each with its error, or acknowledges it if that is null.</summary>
    public static async Task EndAsync(WiberClient client, string queue, int count, Func<Message, string?> errorOf)
    {
        ArgumentNullException.ThrowIfNull(client);
        GroupAssignment joined =
            await client.JoinGroupAsync(queue, "w", new GroupJoin { Topics = [queue], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0 };
        while (count > 0)
        {
            LeaseResponse lease = null!;
            await TestCluster.WaitUntilAsync(
                async () =>
                    (lease = await client.LeaseAsync(queue, "w", request with { Max = Math.Min(count, 500) })).Messages.Count > 0,
                $"a job of {queue}");
            (request, count) = (request with { After = lease.Lease }, count - lease.Messages.Count);
            await client.LeaseAsync(queue, "w", request with
            {
                Acknowledged =
                    [.. lease.Messages.Where(job => errorOf(job) is null).Select(
                        job => new JobRange { Topic = queue, Partition = 0, Offset = job.Offset })],
                Failed =
                [
                    .. from job in lease.Messages
                       let error = errorOf(job)
                       where error is not null
                       select new JobFailure { Topic = queue, Partition = 0, Offset = job.Offset, Reason = error },
                ],
            });
        }

        await client.LeaveGroupAsync(queue, "w", joined.JoinedAt);
    }
}
