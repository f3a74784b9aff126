using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Testing;

/// <summary>Declares the queues of tests whose subject is not the policy.</summary>
public static class TestQueues
{
    /// <summary>Leaves the attempts, the time limit and the output to each worker's own options.</summary>
    public static QueuePolicy PlainPolicy { get; } =
        new() { Attempts = 0, PauseMs = 1_000, PauseMsMax = 60_000, TimeLimitMs = 0, KeepOutput = false };

    /// <summary>Declares a queue with <see cref="PlainPolicy"/> that runs its topic's existing messages, unless it exists.</summary>
    public static async Task EnsureQueueAsync(this WiberClient client, string queue, string? topic = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        try
        {
            await client.GetQueueAsync(queue);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            await client.CreateQueueAsync(queue, PlainPolicy with { Topic = topic }, runExisting: true);
        }
    }
}
