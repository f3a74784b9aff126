using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Testing;

/// <summary>
/// The part of <see cref="SampleData"/> that releases since 0.3.0 store: a paused queue, a compacted topic, a token, and a
/// committed and an aborted transaction.
/// </summary>
public static class TeamSampleData
{
    /// <summary>The topic to which <c>Wiber.Trials</c> writes transactions with a Kafka client.</summary>
    public const string Ledger = "team.ledger";

    private const string Tasks = "team.tasks";
    private const string Prices = "team.prices";
    private const string Queue = "team-queue";

    /// <summary>The topics that hold this data.</summary>
    public static IReadOnlyList<string> Topics { get; } = [Ledger, Tasks, Prices];

    /// <summary>Stores all but the transactions.</summary>
    public static async Task FillAsync(WiberClient client)
    {
        await client.CreateTokenAsync(new NewToken { Name = "team", Role = "read", Topics = ["team.*"] });
        await client.CreateTopicAsync(new NewTopic { Topic = Ledger });
        await client.CreateTopicAsync(new NewTopic { Topic = Prices, CleanupPolicy = CleanupPolicies.Compact });
        await client.PublishAsync(
            Prices, [OutgoingMessage.Text("old") with { Key = "tea" }, OutgoingMessage.Text("new") with { Key = "tea" }]);

        await client.PublishAsync(Tasks, [OutgoingMessage.Text("first"), OutgoingMessage.Text("done"), OutgoingMessage.Text("last")]);
        await client.EnsureQueueAsync(Queue, Tasks);
        (LeaseRequest request, LeaseResponse lease) = await LeaseAllAsync(client);
        await client.LeaseAsync(
            Queue, "worker", request with { After = lease.Lease, Max = 0, Acknowledged = [Job(1)], Released = [Job(0), Job(2)] });
        await client.PauseGroupAsync(Queue);
    }

    /// <summary>Describes what the cluster has of the data. It resumes the queue and leases its jobs.</summary>
    public static async Task<string[]> ReadAsync(WiberClient client)
    {
        await client.PreferLeaderAsync();
        string ledger = await ReadAllAsync(client, Ledger);
        TokenDescription token = (await client.GetTokensAsync()).Tokens.Single(each => each.Name == "team");
        bool isPaused = (await client.GetGroupAsync(Queue)).Paused;
        await client.ResumeGroupAsync(Queue);
        return
        [
            $"ledger: {ledger}",
            $"{(await client.GetTopicAsync(Prices)).CleanupPolicy}: {await ReadAllAsync(client, Prices)}",
            $"{(isPaused ? "paused" : "running")} queue: {Describe((await LeaseAllAsync(client)).Response.Messages)}",
            $"{(token.IsUnrestricted ? "unrestricted" : "restricted")} token: {token.Role}",
        ];
    }

    private static JobRange Job(long offset) => new() { Topic = Tasks, Partition = 0, Offset = offset };

    private static async Task<(LeaseRequest Request, LeaseResponse Response)> LeaseAllAsync(WiberClient client)
    {
        GroupAssignment member = await client.JoinGroupAsync(
            Queue, "worker", new GroupJoin { Topics = [Tasks], Queue = true });
        var request = new LeaseRequest { JoinedAt = member.JoinedAt, After = 0, Max = 10 };
        return (request, await client.LeaseAsync(Queue, "worker", request));
    }

    private static async Task<string> ReadAllAsync(WiberClient client, string topic) =>
        Describe((await client.FetchAsync(topic, FetchStart.Earliest, consistency: ReadConsistency.Linearizable)).Messages);

    private static string Describe(IEnumerable<Message> messages) => string.Join(", ", messages.Select(message => message.GetText()));
}
