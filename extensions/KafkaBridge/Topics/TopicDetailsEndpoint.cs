using System.Buffers.Binary;
using System.Globalization;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Wiber.Kafka.Topics;

/// <summary>
/// Serves <c>GET /v1/topics/{topic}/details</c>, from which a mirror learns a topic's id and, with <c>?configs</c> or
/// <c>?offsets</c>, its other configs or its high watermarks.
/// </summary>
internal sealed class TopicDetailsEndpoint(KafkaConnection kafka, TopicOffsets offsets)
{
    public async Task HandleAsync(HttpContext context, string topic)
    {
        // This request also refreshes the partition count that reads are checked against.
        int partitions = (await offsets.FindAsync(topic)).Partitions.Count;
        if (partitions != await offsets.CountPartitionsAsync(topic))
        {
            offsets.Forget(topic);
        }

        (string? id, bool isUnique) = await FindIdAsync(topic);
        IQueryCollection query = context.Request.Query;
        var body = new JsonObject
        {
            ["topicId"] = id,
            ["isUnique"] = isUnique,
            ["configs"] = query.ContainsKey("configs") ? await FindOtherConfigsAsync(topic) : null,
            ["highWatermarks"] = query.ContainsKey("offsets") ? await FindHighWatermarksAsync(topic, partitions) : null,
        };
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(body.ToJsonString(), context.RequestAborted);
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

    private async Task<JsonObject?> FindOtherConfigsAsync(string topic)
    {
        try
        {
            List<DescribeConfigsResult> results = await kafka.Admin.DescribeConfigsAsync(
                [new ConfigResource { Type = ResourceType.Topic, Name = topic }],
                new DescribeConfigsOptions { RequestTimeout = KafkaTimes.Answer });
            return new JsonObject(results[0].Entries.Values
                .Where(each => each.Source == ConfigSource.DynamicTopicConfig && !TopicsEndpoint.Configs.Contains(each.Name))
                .Select(each => KeyValuePair.Create(each.Name, (JsonNode?)each.Value)));
        }
        catch (KafkaException error)
            when (BridgeProblem.ErrorIn(error).Code is ErrorCode.Local_UnsupportedFeature or ErrorCode.TopicAuthorizationFailed)
        {
            return null;
        }
    }

    private async Task<JsonArray> FindHighWatermarksAsync(string topic, int partitions)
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
            : new JsonArray([.. ends.OrderBy(each => each.Partition.Value).Select(each => (JsonNode)each.Offset.Value)]);
    }
}
