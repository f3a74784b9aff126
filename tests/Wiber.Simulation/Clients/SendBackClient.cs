using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Jobs;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Sends each dead job of the queue back at most once, through the real <see cref="SendBack"/>, whose link races with the queue's
/// scan. It sometimes stops after the copy, as a client's own send-back does. It also stores copies for another group, which the queue
/// must skip.
/// </summary>
internal sealed class SendBackClient(World world, IReadOnlyList<SimulatedNode> nodes, LogModel model)
{
    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);

    public void Step()
    {
        if (!world.Chance(50))
        {
            return;
        }

        _call.FollowLeader();
        SimulatedNode leader = _call.Leader;
        if (leader.IsUp && leader.Core.Role == Role.Leader && leader.Broker.IsWritable
            && model.Queue.Letters.TryDequeue(out JobId dead) && model.Topics.Find(dead.Partition.Topic) is { } topic)
        {
            _call.Begin(EncodeForOtherGroup(topic.Name, dead));
            leader.Do(leader.Life, () => Send(leader, dead));
        }
    }

    private void Send(SimulatedNode leader, JobId dead)
    {
        if (leader.Broker.Jobs.TryFindJobs(QueueChecker.Name, jobs => jobs.Find(dead), out FoundJob job) && job.Status == JobStatus.Dead)
        {
            world.Tally.Add("send-backs");
            IEnumerable<QueueStep> steps = new SendBack(leader.Broker, QueueChecker.Name, mayDelete: _ => world.Chance(800)).Run([job]);
            new SimulatedSteps(world, leader, "a send-back").Run(world.Chance(500) ? steps : steps.Take(1), _ => { });
        }
    }

    private Proposal EncodeForOtherGroup(string topic, JobId original)
    {
        string id = $"dead:other:{original.Partition.Topic}:{original.Partition.Partition}:{original.Offset}";
        MessageHeader[] headers = DeadLetter.CreateRepublishedHeaders([], topic, "other");
        var writer = new MessageBatchWriter();
        writer.Begin(topic, original.Partition.Partition);
        bool isAdded = writer.TryAdd(new MessageContent { Id = id, Key = "0", Headers = headers, Payload = "copy" }, out _);
        Check.That(isAdded, $"cannot encode the copy of {original}");
        world.Oracle.SentOnBehalf(writer.Body.Span);
        return Proposal.Of(EntryKind.Messages, writer.Body.ToArray());
    }
}
