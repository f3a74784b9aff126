using System.Buffers.Binary;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;
using DeadLetter = Wiber.Client.Api.DeadLetter;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Sends each dead job of the queue back at most once, and stores copies for another group, which the queue must skip. It then
/// records some copies with a command, as the node's retry does, which races with the queue's scan.
/// </summary>
internal sealed class SendBackClient(World world, int client, IReadOnlyList<SimulatedNode> nodes, LogModel model)
{
    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);
    private JobId? _awaited;
    private int _operation;

    public void Step()
    {
        if (_awaited is { } original && !world.IsHealed)
        {
            Poll(original);
        }
        else if (world.Chance(50))
        {
            _call.FollowLeader();
            if (_call.Leader.IsUp && _call.Leader.Core.Role == Role.Leader && _call.Leader.Broker.Supports(ClusterFeature.JobControl)
                && model.Queue.Letters.TryDequeue(out JobId dead) && model.Topics.Find(dead.Partition.Topic) is { } topic)
            {
                world.Tally.Add("send-backs");
                _call.Begin(Encode(topic.Name, dead, QueueModel.Name), Encode(topic.Name, dead, "other"));
                _awaited = world.Chance(500) ? dead : null;
            }
        }
    }

    private void Poll(JobId original)
    {
        CallProgress progress = _call.Poll();
        _awaited = progress == CallProgress.Waiting ? original : null;
        if (progress == CallProgress.Answered && _call.Pending[0].Task.Result.Outcome is { IsStored: true } outcome
            && model[outcome.Entry.Index].Topic?.Number == original.Partition.Topic)
        {
            var command = new SteerJobs(QueueModel.Name) { SentBack = [new SentBackJob(original, outcome[0].Offset)] };
            _call.Begin(Proposal.Of(EntryKind.Command, command.Encode()));
        }
    }

    private Proposal Encode(string topic, JobId original, string group)
    {
        ulong number = ClientOracle.NumberOf(client, ++_operation, 0);
        world.Oracle.Sent(topic, number);
        world.Oracle.Abandoned(number);
        byte[] payload = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(payload, number);
        string id = $"dead:{group}:{original.Partition.Topic}:{original.Partition.Partition}:{original.Offset}";
        MessageHeader[] headers = DeadLetter.CreateRepublishedHeaders([], topic, group);
        var writer = new MessageBatchWriter();
        writer.Begin(topic, original.Partition.Partition);
        bool isAdded = writer.TryAdd(new MessageContent { Id = id, Key = "0", Headers = headers, Payload = payload }, out _);
        Check.That(isAdded, $"cannot encode the copy of {original}");
        return Proposal.Of(EntryKind.Messages, writer.Body.ToArray());
    }
}
