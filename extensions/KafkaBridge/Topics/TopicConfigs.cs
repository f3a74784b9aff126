using System.Collections.Concurrent;
using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Admin.Mirroring;

namespace Wiber.Kafka.Topics;

/// <summary>Reads the configs of topics.</summary>
internal sealed class TopicConfigs(KafkaConnection kafka)
{
    public const string MessageBytesMax = "max.message.bytes";

    private readonly ConcurrentDictionary<string, Task<int?>> _batchLimits = new(StringComparer.Ordinal);

    public static TopicGuarantees GuaranteesOf(TopicMetadata topic, Dictionary<string, string> configs) =>
        TopicGuarantees.Of(topic.Partitions.Select(each => each.Replicas.Length).DefaultIfEmpty().Min(), configs);

    /// <summary>Returns the configs of each topic, including the brokers' defaults. A topic whose configs are hidden has none.</summary>
    public async Task<ILookup<string, ConfigEntryResult>> ReadAsync(IEnumerable<string> topics)
    {
        List<DescribeConfigsReport> reports;
        try
        {
            List<DescribeConfigsResult> results = await kafka.Admin.DescribeConfigsAsync(
                topics.Select(name => new ConfigResource { Type = ResourceType.Topic, Name = name }),
                new DescribeConfigsOptions { RequestTimeout = KafkaTimes.Answer });
            reports = [.. results.Select(each => new DescribeConfigsReport { ConfigResource = each.ConfigResource, Entries = each.Entries })];
        }
        catch (DescribeConfigsException error)
        {
            reports = error.Results;
        }
        catch (KafkaException error) when (error.Error.Code == ErrorCode.Local_UnsupportedFeature)
        {
            reports = [];
        }

        return reports.Where(each => each.Entries is not null)
            .SelectMany(each => each.Entries.Values, (report, entry) => (report.ConfigResource.Name, Entry: entry))
            .ToLookup(each => each.Name, each => each.Entry);
    }

    /// <summary>Returns a topic's limit on the size of a batch, or null if it is unknown. The result is cached until <see cref="Forget"/>.</summary>
    public Task<int?> FindBatchLimitAsync(string topic) => _batchLimits.GetOrAdd(topic, ReadBatchLimitAsync);

    public void Forget(string topic) => _batchLimits.TryRemove(topic, out _);

    private async Task<int?> ReadBatchLimitAsync(string topic)
    {
        try
        {
            string? limit = (await ReadAsync([topic]))[topic].FirstOrDefault(each => each.Name == MessageBytesMax)?.Value;
            return limit is null ? null : int.Parse(limit, CultureInfo.InvariantCulture);
        }
        catch (KafkaException)
        {
            // The partitions' leaders may accept messages while the controller is unavailable.
            return null;
        }
    }
}
