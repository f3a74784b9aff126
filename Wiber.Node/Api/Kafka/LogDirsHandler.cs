using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using static Wiber.Node.Api.Kafka.Protocol.DescribeLogDirsResponse;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Handles DescribeLogDirs: a node has one directory, with a replica of every partition that the caller may describe.
/// </summary>
internal sealed class LogDirsHandler(MessageBroker broker, DiskWatch diskWatch)
{
    /// <summary>The real path is not disclosed to every reader.</summary>
    private const string Directory = "/wiber";

    public ValueTask<DescribeLogDirsResponse> DescribeAsync(DescribeLogDirsRequest request, KafkaCall call)
    {
        IEnumerable<(string Name, IEnumerable<int> Partitions)> wanted =
            request.Topics?.Select(topic => (topic.Topic, topic.Partitions.Distinct()))
            ?? broker.ListTopics().Select(topic => (topic.Name, PartitionsOf(topic)));
        var directory = new DescribeLogDirsResponse.DescribeLogDirsResult
        {
            LogDir = Directory,
            UsableBytes = Math.Max(diskWatch.Space.Measure()?.HeadroomBytes ?? 0, 0),
            Topics =
            [
                .. wanted.Where(topic => call.May(ClientAction.DescribeTopic, topic.Name))
                    .Select(topic => Describe(topic.Name, topic.Partitions, call))
                    .Where(topic => topic.Partitions.Count > 0),
            ],
        };
        return new(new DescribeLogDirsResponse { Results = [directory] });
    }

    private static IEnumerable<int> PartitionsOf(TopicMetadata topic) => Enumerable.Range(0, topic.Partitions.Count);

    private DescribeLogDirsTopic Describe(string topic, IEnumerable<int> partitions, KafkaCall call)
    {
        DescribeLogDirsPartition[] found =
        [
            .. from partition in partitions
               let bytes = broker.FindPartitionBytes(topic, partition)
               where bytes is not null
               select new DescribeLogDirsPartition { PartitionIndex = partition, PartitionSize = bytes.Value },
        ];
        call.Memory.ReserveResponse(found.Length + 1, topic.Length);
        return new DescribeLogDirsTopic { Name = topic, Partitions = found };
    }
}
