using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Fixtures.Broker;

/// <summary>Looks at a broker from outside.</summary>
internal static class BrokerProbe
{
    /// <summary>Makes topics of one partition that keep everything, as their first entries say.</summary>
    public static void CreateTopics(this MessageBroker broker, TestLog log, params string[] topics)
    {
        foreach (string topic in topics)
        {
            Assert.Equal(ApplyStatus.TopicCreated, broker.Apply(log.AppendTopic(topic)).Status);
        }
    }

    public static ApplyOutcome[] ApplyAll(this MessageBroker broker, TestLog log)
    {
        var outcomes = new List<ApplyOutcome>();
        while (broker.AppliedIndex.Value < (ulong)log.Count)
        {
            outcomes.Add(broker.Apply(log[(int)broker.AppliedIndex.Value]));
        }

        return [.. outcomes];
    }

    /// <summary>What a checkpoint does, on this thread.</summary>
    public static void Checkpoint(this MessageBroker broker, IBrokerStore store)
    {
        if (broker.TryFreeze() is { } delta)
        {
            store.Write(delta);
            broker.Written();
        }
    }

    /// <summary>The trim of a cluster without an archive; null if the entries are trimmed already, or not applied yet.</summary>
    public static TrimLog? PlanTrim(this MessageBroker broker, TestLog log, LogIndex last)
    {
        if (last <= broker.Trim.LastRemoved || last > broker.AppliedIndex)
        {
            return null;
        }

        // A cluster with an archive ignores the command.
        return broker.HasArchive ? new TrimLog(last, []) : log.Trims.Plan(last, broker.AppliedIndex);
    }

    /// <summary>The command that removes the messages up to a log entry at the broker's cluster version, or null.</summary>
    public static BrokerCommand? PlanRemoval(this MessageBroker broker, TestLog log, LogIndex last)
    {
        if (!broker.HasArchive)
        {
            return broker.PlanTrim(log, last);
        }

        PartitionBeginning[] beginnings =
        [
            .. from topic in broker.ListTopics()
               from partition in Enumerable.Range(0, topic.Partitions.Count)
               select new PartitionBeginning(topic.Number, partition, FindOffsetAfter(broker, topic.Name, partition, last)),
        ];
        return beginnings.Length == 0 ? null : new TrimPartitions(beginnings);
    }

    public static string[] Payloads(this ReadResult result) =>
        [.. result.Messages.Select(message => Encoding.UTF8.GetString(message.Open().Payload))];

    public static long[] Offsets(this ApplyOutcome outcome) =>
        [.. Enumerable.Range(0, outcome.Count).Select(position => outcome[position].Offset)];

    public static bool[] Duplicates(this ApplyOutcome outcome) =>
        [.. Enumerable.Range(0, outcome.Count).Select(position => outcome[position].Duplicate)];

    public static string[] Ids(this ApplyOutcome outcome)
    {
        var ids = new List<string>();
        foreach (MessageView message in outcome.OpenBatch())
        {
            ids.Add(MessageId.ToString(message, outcome.IdIndex, ids.Count));
        }

        return [.. ids];
    }

    /// <summary>The description without the log position and the digest, which change with every entry.</summary>
    public static string DescribeContents(this MessageBroker broker) => broker.Describe().Split('\n', 2)[1];

    /// <summary>Everything that a broker answers, as text, to compare two of them.</summary>
    public static string Describe(this MessageBroker broker)
    {
        var text = new StringBuilder();
        text.AppendLine($"{broker.Applied} digest {broker.TryDigest(broker.AppliedIndex, 0)?.Hash}");
        foreach (TopicMetadata topic in broker.ListTopics())
        {
            text.AppendLine($"{topic.Number} {topic.Name} {topic.Config} {string.Join(' ', topic.Partitions)}");
            for (int partition = 0; partition < topic.Partitions.Count; partition++)
            {
                DescribeMessages(broker, topic.Name, partition, text);
            }
        }

        return text.ToString();
    }

    private static long FindOffsetAfter(MessageBroker broker, string topic, int partition, LogIndex last)
    {
        for (long offset = 0; ;)
        {
            ReadResult page = broker.Read(topic, partition, offset, BrokerLimits.ReadMessagesMax, int.MaxValue);
            long? found = page.Messages.Where(message => message.Entry.Index > last).Min(message => (long?)message.Offset);
            if (found is not null || page.NextOffset >= page.EndOffset)
            {
                return found ?? page.EndOffset;
            }

            offset = page.NextOffset;
        }
    }

    private static void DescribeMessages(MessageBroker broker, string topic, int partition, StringBuilder text)
    {
        ReadResult all = broker.Read(topic, partition, 0, BrokerLimits.ReadMessagesMax, int.MaxValue);
        Assert.Equal(all.EndOffset, all.NextOffset);
        foreach (StoredMessage message in all.Messages)
        {
            MessageView view = message.Open();
            string id = Encoding.UTF8.GetString(message.Id(view, new byte[MessageId.BytesMax]));
            text.AppendLine(
                $"{partition} {message.Offset} {id} {Encoding.UTF8.GetString(view.Payload)} "
                + $"{message.TimestampUs} {message.HybridTime} {message.Term}");
        }
    }

    public static string Describe(this ApplyOutcome outcome)
    {
        string messages = outcome.IsStored
            ? string.Join(' ', Enumerable.Range(0, outcome.Count).Select(position => outcome[position].ToString()))
            : "";
        string topic = $"{outcome.TopicDescription?.Number} {outcome.TopicDescription?.Config}";
        return $"{outcome.Status} {outcome.Topic} {outcome.Partition} {outcome.BaseOffset} {outcome.StoredCount} "
            + $"{outcome.IdIndex} {outcome.RemovedCount} {topic} {messages}";
    }
}
