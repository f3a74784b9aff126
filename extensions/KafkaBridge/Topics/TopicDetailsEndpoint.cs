using System.Buffers.Binary;
using System.Globalization;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Wiber.Kafka.Topics;

/// <summary>
/// Serves <c>GET /v1/topics/{topic}/details</c>, from which a mirror learns a topic's id and, with <c>?configs</c>, what it
/// cannot copy.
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
        bool withConfigs = context.Request.Query.ContainsKey("configs");
        var body = new JsonObject
        {
            ["topicId"] = id,
            ["isUnique"] = isUnique,
            ["configs"] =
                new JsonArray([.. (withConfigs ? await FindOtherConfigsAsync(topic) : []).Select(each => (JsonNode)each)]),
            ["hasOpenTransactions"] = withConfigs && await HasOpenTransactionsAsync(topic, partitions),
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

    private async Task<IEnumerable<string>> FindOtherConfigsAsync(string topic)
    {
        try
        {
            List<DescribeConfigsResult> results = await kafka.Admin.DescribeConfigsAsync(
                [new ConfigResource { Type = ResourceType.Topic, Name = topic }],
                new DescribeConfigsOptions { RequestTimeout = KafkaTimes.Answer });
            return results[0].Entries.Values
                .Where(each => each.Source == ConfigSource.DynamicTopicConfig && !TopicsEndpoint.Configs.Contains(each.Name))
                .Select(each => each.Name).Order(StringComparer.Ordinal);
        }
        catch (KafkaException error)
            when (BridgeProblem.ErrorIn(error).Code is ErrorCode.Local_UnsupportedFeature or ErrorCode.TopicAuthorizationFailed)
        {
            return ["all, because the cluster does not show them"];
        }
    }

    private async Task<bool> HasOpenTransactionsAsync(string topic, int count)
    {
        TopicPartition[] partitions = [.. Enumerable.Range(0, count).Select(each => new TopicPartition(topic, each))];
        ListOffsetsResult uncommitted = await kafka.Admin.ListOffsetsAsync(
            partitions.Select(each => new TopicPartitionOffsetSpec { TopicPartition = each, OffsetSpec = OffsetSpec.Latest() }),
            new ListOffsetsOptions { RequestTimeout = KafkaTimes.Answer, IsolationLevel = IsolationLevel.ReadUncommitted });
        IReadOnlyDictionary<TopicPartition, long> stable = await offsets.FindAsync(partitions, OffsetSpec.Latest());
        return uncommitted.ResultInfos.Select(each => each.TopicPartitionOffsetError)
            .Any(each => each.Offset.Value > stable[each.TopicPartition]);
    }
}
