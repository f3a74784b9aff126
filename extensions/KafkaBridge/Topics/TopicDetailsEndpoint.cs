using System.Buffers.Binary;
using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Admin.Mirroring;

namespace Wiber.Kafka.Topics;

/// <summary>
/// Serves <c>GET /v1/topics/{topic}/details</c>, from which a mirror learns a topic's id and, with <c>?configs</c> or
/// <c>?offsets</c>, its guarantees and other configs, or its high watermarks.
/// </summary>
internal sealed class TopicDetailsEndpoint(KafkaConnection kafka, TopicOffsets offsets, TopicConfigs topicConfigs)
{
    public async Task HandleAsync(HttpContext context, string topic)
    {
        // This request also refreshes the partition count that reads are checked against.
        TopicMetadata metadata = await offsets.FindAsync(topic);
        int partitions = metadata.Partitions.Count;
        if (partitions != await offsets.CountPartitionsAsync(topic))
        {
            offsets.Forget(topic);
        }

        (string? id, bool isUnique) = await FindIdAsync(topic);
        IQueryCollection query = context.Request.Query;
        ConfigEntryResult[] configs = query.ContainsKey("configs") ? [.. (await topicConfigs.ReadAsync([topic]))[topic]] : [];
        var details = new KafkaTopicDetails(
            id,
            isUnique,
            configs.Where(each => each.Source == ConfigSource.DynamicTopicConfig && !TopicsEndpoint.Configs.Contains(each.Name))
                .ToDictionary(each => each.Name, each => each.Value),
            TopicConfigs.GuaranteesOf(metadata, configs.ToDictionary(each => each.Name, each => each.Value)),
            query.ContainsKey("offsets") ? await FindHighWatermarksAsync(topic, partitions) : null);
        await context.Response.WriteAsJsonAsync(
            details, KafkaTopicJsonContext.Default.KafkaTopicDetails, cancellationToken: context.RequestAborted);
    }

    private async Task<(string? Id, bool IsUnique)> FindIdAsync(string topic)
    {
        DescribeTopicsResult result;
        try
        {
            result = await kafka.Admin.DescribeTopicsAsync(
                TopicCollection.OfTopicNames([topic]), new DescribeTopicsOptions { RequestTimeout = KafkaTimes.Answer });
        }
        catch (DescribeTopicsException error)
        {
            throw BridgeProblem.Of(error.Results.TopicDescriptions[0].Error, kafka);
        }

        Uuid id = result.TopicDescriptions[0].TopicId;
        (long high, long low) = (id?.MostSignificantBits ?? 0, id?.LeastSignificantBits ?? 0);
        if ((high, low) == (0, 0))
        {
            return (null, false);
        }

        // Wiber's Kafka port pads its topic number with zeros. The number identifies the topic over HTTP too.
        if ((int)high == 0 && low >> 32 == 0)
        {
            return (low.ToString(CultureInfo.InvariantCulture), false);
        }

        byte[] bytes = new byte[2 * sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, high);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(sizeof(long)), low);
        return (System.Buffers.Text.Base64Url.EncodeToString(bytes), true);
    }

    private async Task<long[]> FindHighWatermarksAsync(string topic, int partitions)
    {
        ListOffsetsResult result = await kafka.Admin.ListOffsetsAsync(
            Enumerable.Range(0, partitions).Select(each => new TopicPartitionOffsetSpec
            {
                TopicPartition = new TopicPartition(topic, each), OffsetSpec = OffsetSpec.Latest(),
            }),
            new ListOffsetsOptions { RequestTimeout = KafkaTimes.Answer, IsolationLevel = IsolationLevel.ReadUncommitted });
        TopicPartitionOffsetError[] ends = [.. result.ResultInfos.Select(each => each.TopicPartitionOffsetError)];
        return ends.Any(each => each.Offset.Value < 0)
            ? throw BridgeProblem.Silent(kafka)
            : [.. ends.OrderBy(each => each.Partition.Value).Select(each => each.Offset.Value)];
    }
}
