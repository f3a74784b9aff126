using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Jobs;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Starts delayed jobs, and checks that none is woken early. It starts children, repeats them, and starts jobs that wait for
/// their run. It also stops the workers and resets the queue. It abandons some resets that are incomplete, so the workers meet
/// every state in between.
/// </summary>
internal sealed class JobClient(World world, int client, IReadOnlyList<SimulatedNode> nodes, LogModel model)
{
    /// <summary>The session of a worker that has crashed must expire within this time.</summary>
    private const int StopUsMax = 6_000_000;

    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);
    private ResetOffsets? _reset;
    private byte[]? _lastChild;
    private bool _isInFlight;
    private int _operation;
    private long _nextUs;
    private long _stopsUntilUs;

    public bool StopsWorkers => NowUs < _stopsUntilUs;

    private long NowUs => nodes[0].Clock.TrueUs;

    public void Step()
    {
        Check.That(model.Queue.LatestWokenDueUs <= NowUs, $"a delayed job was woken early, by {model.Queue.LatestWokenDueUs - NowUs} us");
        if (_isInFlight)
        {
            Poll();
        }
        else if (!world.IsHealed && NowUs >= _nextUs)
        {
            _call.FollowLeader();
            if (_call.Leader.IsUp && _call.Leader.Broker.IsWritable && Choose() is { } proposal)
            {
                _isInFlight = true;
                _call.Begin(proposal);
            }
        }
    }

    private void Poll()
    {
        CallProgress progress = _call.Poll();
        _isInFlight = progress == CallProgress.Waiting;
        if (progress == CallProgress.Answered && _call.Pending[0].Task.Result.Outcome is { } outcome)
        {
            world.Oracle.Told("the client of delayed jobs and resets", outcome);
            world.Tally.Add(outcome.Group is { } group ? $"resets: {group.Status}"
                : RunLink.IsIn(outcome.OpenBatch()) ? $"children: {outcome.Status}"
                : "delayed jobs");
            if (outcome.Group is { Status: var status } && (status != GroupStatus.Incomplete || world.Chance(50)))
            {
                (_reset, _stopsUntilUs) = (null, 0);
            }

            _nextUs = NowUs + (StopsWorkers ? 0 : world.Random.Next(300_000));
        }
    }

    private Proposal? Choose()
    {
        if (StopsWorkers)
        {
            _reset ??= _call.Leader.Broker.Groups.DescribeGroup(QueueChecker.Name) is { Members.Count: 0, Partitions: [_, ..] }
                ? CreateReset()
                : null;
            return _reset is null ? null : Proposal.Of(EntryKind.Command, JobMutants.Change(world.Mutant, _reset).Encode());
        }

        (_reset, _stopsUntilUs) = (null, world.Chance(25) ? NowUs + StopUsMax : 0);
        return model.Queue.ListParents() is [_, ..] parents && world.Chance(600)
            ? CreateChild(parents[world.Random.Next(parents.Length)])
            : model.Topics.Find(world.Oracle.Topics[0]) is { } topic ? CreateDelayedJob(topic)
            : null;
    }

    private ResetOffsets CreateReset()
    {
        bool skips = world.Chance(200);
        PartitionOffset[] offsets =
        [
            .. _call.Leader.Broker.Groups.DescribeGroup(QueueChecker.Name)!.Partitions.Select(each => skips
                ? new PartitionOffset(each.Partition, each.EndOffset, QueueChecker.SkipMark)
                : new PartitionOffset(each.Partition, Math.Max(0, each.EndOffset - world.Random.Next(100)))),
        ];
        return new ResetOffsets(QueueChecker.Name, offsets) { SkipsJobs = skips };
    }

    private Proposal CreateChild(JobId parent)
    {
        if (_lastChild is null || world.Chance(800))
        {
            bool waits = world.Chance(400);
            var link = new RunLink(
                $"{QueueChecker.Name}/{parent.Offset}", parent.Partition.Partition, parent.Offset,
                waits && world.Mutant != Mutant.JobIgnoresItsRun);
            _lastChild =
                link.AddTo(Encode(model.Topics.Find(parent.Partition.Topic)!, waits ? QueueChecker.WaitMark : "", new JobStart { Parent = link }));
        }

        return Proposal.Of(EntryKind.Messages, _lastChild);
    }

    private Proposal CreateDelayedJob(ModelTopic topic)
    {
        var start = new JobStart { DueUs = NowUs + world.Random.Next(1, 5_000_000) };
        return Proposal.Of(EntryKind.Messages, Encode(topic, idSuffix: "", start));
    }

    private byte[] Encode(ModelTopic topic, string idSuffix, JobStart start)
    {
        ulong number = ClientOracle.NumberOf(client, ++_operation, 0);
        world.Oracle.Sent(topic.Name, number);
        world.Oracle.Abandoned(number);
        var content = new MessageContent
        {
            Id = number.ToString("x", CultureInfo.InvariantCulture) + idSuffix,
            Key = $"{world.Random.Next(3)}",
            Headers = start.AddTo([]),
            Payload = BitConverter.GetBytes(number),
        };
        var writer = new MessageBatchWriter();
        writer.Begin(topic.Name, world.Random.Next(topic.Partitions.Count));
        bool isAdded = writer.TryAdd(content, out MessageBatchError error);
        Check.That(isAdded, $"cannot encode a job: {error}");
        return writer.Body.ToArray();
    }
}
