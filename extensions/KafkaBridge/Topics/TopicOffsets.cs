using System.Collections.Concurrent;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Wiber.Kafka.Topics;

/// <summary>Finds out which partitions topics have, and where these begin and end.</summary>
internal sealed class TopicOffsets(KafkaConnection kafka)
{
    /// <summary>Partitions that are added meanwhile are read from their beginning, only later.</summary>
    private static readonly TimeSpan CountAgeMax = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, (int Count, long At)> _counts = new(StringComparer.Ordinal);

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
            await Task.WhenAll(partitions.Select(each => each.Topic).Distinct().Select(
                topic => Task.Run(() => kafka.Admin.GetMetadata(topic, KafkaTimes.Answer))));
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

    /// <exception cref="KafkaException">Some broker does not say where its partitions are.</exception>
    private async Task<ListOffsetsResult> ListAsync(IEnumerable<TopicPartition> partitions, OffsetSpec which, TimeSpan timeout)
    {
        ListOffsetsResult result = await kafka.Admin.ListOffsetsAsync(
            partitions.Select(each => new TopicPartitionOffsetSpec { TopicPartition = each, OffsetSpec = which }),
            new ListOffsetsOptions { RequestTimeout = timeout, IsolationLevel = IsolationLevel.ReadCommitted });

        // Of a broker that does not answer while others do, the client says neither an offset nor an error.
        return result.ResultInfos.Any(each => each.TopicPartitionOffsetError.Offset == Offset.Unset)
            ? throw new KafkaException(new Error(ErrorCode.Local_TimedOut))
            : result;
    }
}
