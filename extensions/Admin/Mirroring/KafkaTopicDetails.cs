using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Client;

namespace Wiber.Admin.Mirroring;

/// <summary>Describes a topic of a Kafka cluster.</summary>
/// <param name="TopicId">The topic id, or null if the brokers are too old to have one.</param>
/// <param name="IsUnique">Whether no topic of another cluster has the same id.</param>
/// <param name="Configs">With <c>?configs</c>: those that are set and that a topic description lacks.</param>
/// <param name="Guarantees">Complete only with <c>?configs</c>.</param>
/// <param name="HighWatermarks">With <c>?offsets</c>: the end offset of each partition, including open transactions.</param>
internal sealed record KafkaTopicDetails(
    string? TopicId, bool IsUnique, IReadOnlyDictionary<string, string> Configs, TopicGuarantees Guarantees, IReadOnlyList<long>? HighWatermarks);

/// <summary>The requests with which the mirror reads and sets the guarantees of a topic.</summary>
internal static class KafkaTopicRequests
{
    public static Task<TopicDescription> CreateCopyAsync(
        this WiberClient client, NewTopic topic, TopicGuarantees guarantees, CancellationToken cancellationToken)
    {
        string json = JsonSerializer.Serialize(guarantees, KafkaTopicJsonContext.Default.TopicGuarantees);
        return client.CreateGuaranteedTopicAsync(topic, json, cancellationToken);
    }

    public static Task<KafkaTopicDetails> GetKafkaTopicAsync(
        this WiberClient client, string topic, string query, CancellationToken cancellationToken) =>
        client.GetTopicDetailsAsync(topic, query, KafkaTopicJsonContext.Default.KafkaTopicDetails, cancellationToken);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(KafkaTopicDetails))]
[JsonSerializable(typeof(TopicGuarantees))]
internal sealed partial class KafkaTopicJsonContext : JsonSerializerContext;
