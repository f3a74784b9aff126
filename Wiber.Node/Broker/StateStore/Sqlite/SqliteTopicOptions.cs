using Microsoft.Data.Sqlite;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Stores the key hash and Kafka configs of topics, and how far the timestamps of a partition are ahead. Writes are part of
/// the transaction of <see cref="SqliteDeltaWriter"/>.
/// </summary>
internal sealed class SqliteTopicOptions(StoreConnection connection)
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS topic_options (
            topic INTEGER PRIMARY KEY, key_hash INTEGER NOT NULL, kafka_configs TEXT NOT NULL);
        CREATE TABLE IF NOT EXISTS deletes_finished (topic INTEGER PRIMARY KEY);
        CREATE TABLE IF NOT EXISTS partition_lead (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, lead_us INTEGER NOT NULL,
            from_offset INTEGER NOT NULL, to_offset INTEGER NOT NULL,
            PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        """;

    private readonly SqliteStatement _options = connection.Prepare("INSERT INTO topic_options VALUES (?, ?, ?)");
    private readonly SqliteStatement _deleteOptions = connection.Prepare("DELETE FROM topic_options WHERE topic = ?");
    private readonly SqliteStatement _finished = connection.Prepare("INSERT OR IGNORE INTO deletes_finished VALUES (?)");
    private readonly SqliteStatement _deleteFinished = connection.Prepare("DELETE FROM deletes_finished WHERE topic = ?");
    private readonly SqliteStatement _lead = connection.Prepare("INSERT OR REPLACE INTO partition_lead VALUES (?, ?, ?, ?, ?)");

    /// <summary>Adds the stored options to topics.</summary>
    public static List<TopicRow> Complete(SqliteConnection connection, List<TopicRow> topics)
    {
        Dictionary<int, (KeyHashKind Hash, KafkaConfigs Configs)> stored = connection.ReadAll(
            "SELECT topic, key_hash, kafka_configs FROM topic_options",
            row => (row.GetInt32(0), ((KeyHashKind)row.GetInt32(1), new KafkaConfigs(row.GetString(2))))).ToDictionary();
        HashSet<int> deleting = [.. connection.ReadAll("SELECT topic FROM deletes_finished", row => row.GetInt32(0))];
        topics = topics.ConvertAll(row => row with { Config = row.Config with { DeletesFinished = deleting.Contains(row.Topic) } });
        return topics.ConvertAll(topic => stored.TryGetValue(topic.Topic, out (KeyHashKind Hash, KafkaConfigs Configs) options)
            ? topic with { Config = topic.Config with { KeyHash = options.Hash, Kafka = options.Configs } }
            : topic);
    }

    /// <summary>Adds the stored timestamp leads to partitions.</summary>
    public static List<PartitionRow> Complete(SqliteConnection connection, List<PartitionRow> partitions)
    {
        Dictionary<(int, int), TimestampLead> stored = connection.ReadAll(
            "SELECT topic, partition, lead_us, from_offset, to_offset FROM partition_lead",
            row => ((row.GetInt32(0), row.GetInt32(1)), new TimestampLead(row.GetInt64(2), row.GetInt64(3), row.GetInt64(4))))
            .ToDictionary();
        return partitions.ConvertAll(row => row with { TimestampLead = stored.GetValueOrDefault((row.Topic, row.Partition)) });
    }

    public void Write(BrokerDelta delta)
    {
        foreach (int topic in delta.DeletedTopics)
        {
            _deleteOptions.Bind(topic).Run();
            _deleteFinished.Bind(topic).Run();
        }

        foreach (TopicRow row in delta.Topics)
        {
            (row.Config.DeletesFinished ? _finished : _deleteFinished).Bind(row.Topic).Run();
            _deleteOptions.Bind(row.Topic).Run();
            if (row.Config.HasOptions)
            {
                _options.Bind(row.Topic).Bind((long)row.Config.KeyHash).Bind(row.Config.Kafka.Text).Run();
            }
        }

        foreach (PartitionRow row in delta.Partitions.Where(each => each.TimestampLead.Us > 0))
        {
            _lead.Bind(row.Topic).Bind(row.Partition)
                .Bind(row.TimestampLead.Us).Bind(row.TimestampLead.From).Bind(row.TimestampLead.To).Run();
        }
    }
}
