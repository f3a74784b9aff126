using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>What the actors of one run share: the broker, the model, and the history that a failure prints.</summary>
internal sealed class ModelWorld : IDisposable
{
    public const string Queue = "q";
    public const string Topic = "q";
    public const string DeadTopic = Topic + DeadLetter.TopicSuffix;
    public const string OutputTopic = Topic + JobOutput.TopicSuffix;

    public ModelWorld(int seed, bool usesSqlite)
    {
        Random = new Random(seed);
        Node = new ModelNode(
            usesSqlite,
            new JobBounds
            {
                WorkingSet = Random.Next(3, 9),
                RowsPerEntry = Random.Next(1, 5),
                OutcomesKept = Random.Next(1, 6),
                JobsPerRun = Random.Next(6, 30),
                RunDepth = Random.Next(2, 5),
            });
        Model = new ModelQueue(() => Node.WallUs, position => position.Offset < FindScanOffset(position.Partition));
        Workers = [new("w1", this), new("w2", this)];
    }

    public Random Random { get; }

    public ModelNode Node { get; }

    public MessageBroker Broker => Node.Broker;

    public ModelQueue Model { get; }

    public ModelWorker[] Workers { get; }

    public List<string> History { get; } = [];

    public static string RecordKeyOf(ModelJob job) =>
        JobOutput.KeyOf(Queue, job.Position.Partition.Topic, job.Position.Partition.Partition, job.Position.Offset);

    public static string? PayloadOf(StoredMessage? message) => message is { } found ? Encoding.UTF8.GetString(found.Open().Payload) : null;

    public string? FindRecord(ModelJob job) =>
        Broker.FindLatestOffset(OutputTopic, 0, Encoding.UTF8.GetBytes(RecordKeyOf(job))) is { } offset
        ? PayloadOf(Broker.FindMessage(OutputTopic, 0, offset))
        : null;

    public long FindScanOffset(TopicPartition partition) =>
        Broker.Jobs.TryFindJobs(Queue, jobs => jobs.FindScanOffset(partition), out long offset) ? offset : 0;

    public string CreateLetterId(ModelJob job) =>
        $"dead:{Queue}:{job.Position.Partition.Topic}:{job.Position.Partition.Partition}:{job.Position.Offset}:{Node.Log.Count}";

    public void Note(string action) => History.Add($"{Node.Log.Count,5} {action}");

    public bool Chance(int percent) => Random.Next(100) < percent;

    public T? Pick<T>(IEnumerable<T> items) => items.ToArray() is [_, ..] all ? all[Random.Next(all.Length)] : default;

    /// <summary>Separates the entries of one operation.</summary>
    public void Interrupt()
    {
        if (Chance(20))
        {
            Node.AdvanceCheckpoint();
        }
        else if (Chance(2))
        {
            Node.Restart();
        }
    }

    public GroupOutcome Apply(GroupCommand command, GroupStatus expected)
    {
        GroupOutcome outcome = Node.Complete(command);
        Assert.Equal(expected, outcome.Status);
        return outcome;
    }

    public JobId Publish(string topic, int partition, TestMessage message) => PositionOf(topic, Node.Publish(topic, partition, message)[0]);

    public JobId PositionOf(string topic, MessageOutcome stored) =>
        new(new TopicPartition(Broker.FindTopic(topic)!.Number, stored.Partition), stored.Offset);

    public void Delete(JobId message) =>
        Node.Apply(new DeleteMessage(message.Partition.Topic, message.Partition.Partition, message.Offset));

    public void Dispose() => Node.Dispose();
}
