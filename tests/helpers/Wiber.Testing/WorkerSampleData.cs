using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Protocol.Api;

namespace Wiber.Testing;

/// <summary>
/// The part of <see cref="SampleData"/> that releases since 0.2.0 store: a delayed message, a dead letter and a counted attempt.
/// </summary>
public static class WorkerSampleData
{
    private const string Jobs = "jobs";
    private const string DeadLetters = "jobs.dead";
    private const string Reminders = "reminders";
    private const string Group = "workers";

    /// <summary>The topics that hold this data.</summary>
    public static IReadOnlyList<string> Topics { get; } = [Jobs, DeadLetters, Reminders, PlannedDelivery.WaitingTopic];

    /// <summary>Stores the data.</summary>
    public static async Task FillAsync(WiberClient client)
    {
        await client.CreateTopicAsync(new NewTopic { Topic = Reminders });
        await client.PublishAsync(Reminders, OutgoingMessage.Text("next year") with { Delay = TimeSpan.FromDays(365) });
        await client.PublishAsync(Jobs, [OutgoingMessage.Text("poison"), OutgoingMessage.Text("retried")]);
        await client.CountAttemptAsync(Group, Failure(offset: 0) with { Attempts = 1 });
        await client.CountAttemptAsync(Group, Failure(offset: 1));
    }

    /// <summary>Returns what the cluster has of the data, one item each. It counts one more attempt.</summary>
    public static async Task<(string Delayed, string DeadLetter, int Attempt)> ReadAsync(WiberClient client)
    {
        // The sample outlives the delay, so the message is either still waiting or already delivered.
        string delayed = await ReadFirstAsync(client, PlannedDelivery.WaitingTopic) ?? await ReadFirstAsync(client, Reminders) ?? "";
        AttemptAnswer attempt = await client.CountAttemptAsync(Group, Failure(offset: 1));
        return (delayed, await ReadFirstAsync(client, DeadLetters) ?? "", attempt.Attempt);
    }

    private static GroupAttempt Failure(long offset) => new() { Topic = Jobs, Partition = 0, Offset = offset, Reason = "no price" };

    private static async Task<string?> ReadFirstAsync(WiberClient client, string topic) =>
        (await client.FetchAsync(topic, FetchStart.Earliest, consistency: ReadConsistency.Linearizable)).Messages is [var first, ..]
            ? first.GetText()
            : null;
}
