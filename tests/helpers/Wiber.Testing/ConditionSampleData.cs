using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.Testing;

/// <summary>The part of <see cref="SampleData"/> that requires cluster version 4: conditional publishes and conflicts.</summary>
public static class ConditionSampleData
{
    /// <summary>The compacted topic that holds this data.</summary>
    public const string Topic = "conditions";

    /// <summary>
    /// Sends both messages, or resends them, and describes their outcomes. The first one would succeed if it were evaluated again.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="offset">The topic's end offset at the first call. It is also the key.</param>
    public static async Task<string> PublishAsync(WiberClient client, int offset)
    {
        return $"{await TryAsync(sequence: 1, offset)}, {await TryAsync(sequence: 2, OutgoingMessage.NoValue)}";

        async Task<string> TryAsync(ulong sequence, long expectedOffset)
        {
            var identity = new PublishIdentity((ulong)offset + 1, sequence);
            try
            {
                PublishAnswer result = await client.PublishAsync(
                    Topic, OutgoingMessage.Text("value") with { Key = $"{offset}", ExpectedOffset = expectedOffset, FirstTry = identity });
                return $"{(result.Duplicate ? "duplicate" : "stored")} at {result.Offset}";
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.ConditionFailed)
            {
                return "conflict";
            }
        }
    }
}
