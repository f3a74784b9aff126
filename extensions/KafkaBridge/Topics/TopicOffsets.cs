using System.Collections.Concurrent;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Api;

namespace Wiber.Kafka.Topics;

/// <summary>Finds out which partitions topics have, and where these begin and end.</summary>
internal sealed class TopicOffsets(KafkaConnection kafka)
{
    /// <summary>Partitions that are added meanwhile are read from their beginning, only later.</summary>
    private static readonly TimeSpan CountAgeMax = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, (int Count, long At)> _counts = new(StringComparer.Ordinal);

    /// <summary>
    /// Rejects a request that needs a partition without a leader, for which Kafka's client would only time out.
    /// </summary>
    /// <exception cref="BridgeProblem">One of the partitions is offline.</exception>
    public static void RequireLeaders(IEnumerable<TopicMetadata> topics, IEnumerable<TopicPartition> needed)
    {
        if (SelectPartitions(topics, haveLeader: false).Intersect(needed).FirstOrDefault() is { } offline)
        {
            throw new BridgeProblem(
                StatusCodes.Status503ServiceUnavailable,
                WiberErrorCodes.KafkaUnreachable,
                $"partition {offline.Partition.Value} of topic \"{offline.Topic}\" has no leader; "
                + "start a broker that has one of its replicas");
        }
    }

    /// <summary>
    /// Returns the first and end offsets of the partitions that are online. The others are omitted, so that one failed broker
    /// does not
    /// hide the rest of a listing.
    /// </summary>
    /// <param name="topics">The current metadata of the topics.</param>
    /// <param name="wanted">The partitions, or null for all.</param>
    public async Task<Dictionary<TopicPartition, OffsetRange>> FindOnlineAsync(
        IEnumerable<TopicMetadata> topics, IEnumerable<TopicPartition>? wanted = null)
    {
        IEnumerable<TopicPartition> led = SelectPartitions(topics, haveLeader: true);
        TopicPartition[] partitions = [.. wanted is null ? led : led.Intersect(wanted)];
        if (partitions.Length == 0)
        {
            return [];
        }

        Dictionary<TopicPartition, long>[] found =
            await Task.WhenAll(FindAnyAsync(OffsetSpec.Earliest()), FindAnyAsync(OffsetSpec.Latest()));
        return found[0].Where(first => found[1].ContainsKey(first.Key))
            .ToDictionary(first => first.Key, first => new OffsetRange(first.Value, found[1][first.Key]));

        async Task<Dictionary<TopicPartition, long>> FindAnyAsync(OffsetSpec which)
        {
            List<ListOffsetsResultInfo> results;
            try
            {
                results = (await RequestAsync(partitions, which, KafkaTimes.Answer)).ResultInfos;
            }
            catch (ListOffsetsException error) when (error.Result.ResultInfos.Count > 0)
            {
                results = error.Result.ResultInfos;
            }

            return results.Select(each => each.TopicPartitionOffsetError)
                .Where(each => !each.Error.IsError && each.Offset.Value >= 0)
                .ToDictionary(each => each.TopicPartition, each => each.Offset.Value);
        }
    }

    /// <summary>How many partitions a topic has.</summary>
    /// <exception cref="BridgeProblem">There is no such topic.</exception>
    public async Task<int> CountPartitionsAsync(string topic)
    {
        if (_counts.TryGetValue(topic, out (int Count, long At) known)
            && Environment.TickCount64 - known.At < CountAgeMax.TotalMilliseconds)
        {
            return known.Count;
        }

        int count = (await FindAsync(topic)).Partitions.Count;
        _counts[topic] = (count, Environment.TickCount64);
        return count;
    }

    /// <summary>Forgets what is known of a topic that was changed.</summary>
    public void Forget(string topic) => _counts.TryRemove(topic, out _);

    /// <summary>A topic with its partitions.</summary>
    /// <exception cref="BridgeProblem">There is no such topic.</exception>
    public async Task<TopicMetadata> FindAsync(string topic)
    {
        try
        {
            return await kafka.FindTopicAsync(topic);
        }
        catch (KafkaException error) when (error.Error.Code is ErrorCode.UnknownTopicOrPart or ErrorCode.Local_UnknownTopic)
        {
            throw BridgeProblem.UnknownTopic(topic);
        }
    }

    /// <summary>Offsets of partitions: where each begins or ends, or its first message of a time or later.</summary>
    /// <returns>Those of a time that no message has are the ends, up to which readers come while a transaction is open.</returns>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(IReadOnlyCollection<TopicPartition> partitions, OffsetSpec which)
    {
        if (partitions.Count == 0)
        {
            return new Dictionary<TopicPartition, long>();
        }

        ListOffsetsResult result;
        try
        {
            result = await ListAsync(partitions, which, KafkaTimes.Answer);
        }
        catch (KafkaException)
        {
            // The client may have looked at the topics before they were given more partitions, or before a broker was lost that led some. They
            // are there, so this makes none.
            Metadata[] current = await Task.WhenAll(partitions.Select(each => each.Topic).Distinct().Select(
                topic => Task.Run(() => kafka.Admin.GetMetadata(topic, KafkaTimes.Answer))));
            RequireLeaders(current.SelectMany(each => each.Topics), partitions);
            result = await ListAsync(partitions, which, KafkaTimes.AnswerAgain);
        }

        Dictionary<TopicPartition, long> found = result.ResultInfos.ToDictionary(
            each => each.TopicPartitionOffsetError.TopicPartition, each => each.TopicPartitionOffsetError.Offset.Value);
        TopicPartition[] behind = [.. found.Where(each => each.Value < 0).Select(each => each.Key)];
        if (behind.Length > 0)
        {
            foreach ((TopicPartition partition, long end) in await FindAsync(behind, OffsetSpec.Latest()))
            {
                found[partition] = end;
            }
        }

        return found;
    }

    private static IEnumerable<TopicPartition> SelectPartitions(IEnumerable<TopicMetadata> topics, bool haveLeader) =>
        topics.SelectMany(
        topic => topic.Partitions.Where(each => each.Leader >= 0 == haveLeader)
            .Select(each => new TopicPartition(topic.Topic, each.PartitionId)));

    private Task<ListOffsetsResult> RequestAsync(IEnumerable<TopicPartition> partitions, OffsetSpec which, TimeSpan timeout) =>
        kafka.Admin.ListOffsetsAsync(
            partitions.Select(each => new TopicPartitionOffsetSpec { TopicPartition = each, OffsetSpec = which }),
            new ListOffsetsOptions { RequestTimeout = timeout, IsolationLevel = IsolationLevel.ReadCommitted });

    /// <exception cref="KafkaException">Some broker does not say where its partitions are.</exception>
    private async Task<ListOffsetsResult> ListAsync(IEnumerable<TopicPartition> partitions, OffsetSpec which, TimeSpan timeout)
    {
        ListOffsetsResult result = await RequestAsync(partitions, which, timeout);

        // Of a broker that does not answer while others do, the client says neither an offset nor an error.
        return result.ResultInfos.Any(each => each.TopicPartitionOffsetError.Offset == Offset.Unset)
            ? throw new KafkaException(new Error(ErrorCode.Local_TimedOut))
            : result;
    }
}

/// <summary>The first offset and the end offset of a partition.</summary>
internal readonly record struct OffsetRange(long First, long End);
