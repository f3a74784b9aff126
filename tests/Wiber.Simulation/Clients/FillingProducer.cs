using System.Buffers.Binary;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Publishes until the leader has rejected it for a while, deletes its large topic, and starts again. A small topic shares the
/// files. After the last delete, publishing must resume.
/// </summary>
internal sealed class FillingProducer(World world, IReadOnlyList<SimulatedNode> nodes, ModelTopics topics)
{
    private const string Large = "large";
    private const string Kept = "kept";
    private const int KeptMax = 15;
    private const int BatchesPerCall = 4;

    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);
    private readonly List<ulong> _numbers = [];
    private int _sent;
    private int _kept;
    private int _rejections;
    private bool _isInFlight;
    private bool _isEnding;

    /// <summary>Whether a message was acknowledged after the last delete.</summary>
    public bool HasResumed { get; private set; }

    public void Step()
    {
        if (_isInFlight)
        {
            Poll();
        }
        else if (_call.Leader is not { IsUp: true, IsPaused: false, Core.Role: Role.Leader, Broker.HasArchive: true })
        {
            _call.LookElsewhere();
        }
        else if (!HasResumed && Next() is { Count: > 0 } proposals)
        {
            _isInFlight = true;
            _call.Begin(proposals);
        }
    }

    private static List<Proposal> Command(BrokerCommand command) => [Proposal.Of(EntryKind.Command, command.Encode())];

    private void Poll()
    {
        CallProgress progress = _call.Poll();
        _isInFlight = progress == CallProgress.Waiting;
        for (int i = 0; progress == CallProgress.Answered && i < _numbers.Count; i++)
        {
            ApplyOutcome outcome = _call.Pending[i].Task.Result.Outcome!;
            world.Oracle.Told("the filling producer", outcome);
            HasResumed = _isEnding;
            world.Tally.Add("messages stored without a full voter", nodes.Any(node => node.IsUp && node.IsWaitingForSpace) ? 1 : 0);
        }
    }

    private List<Proposal> Next()
    {
        _numbers.Clear();
        _isEnding = world.IsHealed;
        if (topics.Find(Kept) is null)
        {
            return Command(new CreateTopic(Kept, TopicConfig.Default));
        }

        if (topics.Find(Large) is null)
        {
            _rejections = 0;
            return _isEnding ? Publish() : Command(new CreateTopic(Large, TopicConfig.Default));
        }

        return _isEnding || _rejections > 300 ? Command(new DeleteTopic(Large)) : Publish();
    }

    private List<Proposal> Publish()
    {
        List<Proposal> proposals = [];
        while (proposals.Count < BatchesPerCall)
        {
            string topic = _isEnding || (_kept < KeptMax && _sent % 10 == 0) ? Kept : Large;
            ulong number = ClientOracle.NumberOf(0, _sent + 1, 0);
            Proposal proposal = Encode(topic, number);
            if (_call.Leader.Budget.FullDisk is not null)
            {
                _rejections++;
                world.Tally.Add("batches rejected for a full disk");
                break;
            }

            _sent++;
            _kept += topic == Kept ? 1 : 0;
            world.Oracle.Sent(topic, number);
            world.Oracle.Abandoned(number);
            _numbers.Add(number);
            proposals.Add(proposal);
        }

        return proposals;
    }

    /// <summary>The payload is random, so that the archive cannot compress it.</summary>
    private Proposal Encode(string topic, ulong number)
    {
        byte[] payload = new byte[world.Random.Next(200, 1_200)];
        world.Random.NextBytes(payload);
        BinaryPrimitives.WriteUInt64LittleEndian(payload, number);
        var writer = new MessageBatchWriter();
        writer.Begin(topic);
        bool isAdded = writer.TryAdd(new MessageContent { Payload = payload }, out MessageBatchError error);
        Check.That(isAdded, $"cannot encode a message: {error}");
        return Proposal.Of(EntryKind.Messages, writer.Body.Span);
    }
}
