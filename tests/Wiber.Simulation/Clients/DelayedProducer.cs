using System.Buffers.Binary;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Publishes delayed messages, and checks that none is delivered early or removed undelivered. <see cref="MessageModel"/> checks
/// that a repeated delivery is deduplicated.
/// </summary>
internal sealed class DelayedProducer(World world, int client, IReadOnlyList<SimulatedNode> nodes, ModelTopics topics)
{
    private const string Target = "later";

    /// <summary>The proposals of one delivery must fit into the smallest <see cref="NodeProfile.ProposalsPendingMax"/>.</summary>
    private const int WaitingMax = 3;

    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);
    private readonly Dictionary<ulong, (long DueUs, ModelTopic Target)> _sent = [];
    private readonly List<int> _waiting = [];
    private int _nextOffset;
    private bool _isInFlight;
    private long _nextUs;

    /// <summary>Whether every stored message has been delivered and removed.</summary>
    public bool IsIdle => _waiting.Count == 0;

    private long NowUs => nodes[0].Clock.TrueUs;

    public void Step()
    {
        CheckWaiting();
        if (_isInFlight && _call.Poll() != CallProgress.Waiting)
        {
            (_isInFlight, _nextUs) = (false, NowUs + world.Random.Next(500_000));
            _call.Leader.Runtime.Delivery.Delays.Wake();
        }

        if (!_isInFlight && !world.IsHealed && NowUs >= _nextUs && _waiting.Count < WaitingMax)
        {
            _isInFlight = true;
            _call.Begin(topics.Find(PlannedDelivery.WaitingTopic) is null ? Create(PlannedDelivery.WaitingTopic)
                : topics.Find(Target) is { } target ? Publish(target)
                : Create(Target));
        }
    }

    private static Proposal Create(string topic) =>
        Proposal.Of(EntryKind.Command, new CreateTopic(topic, TopicConfig.Default).Encode());

    private Proposal Publish(ModelTopic target)
    {
        ulong number = ClientOracle.NumberOf(client, _sent.Count + 1, 0);
        long dueUs = ((NowUs / 1000) + world.Random.Next(5_000)) * 1000;
        _sent.Add(number, (dueUs, target));
        world.Oracle.Sent(Target, number);

        // Delivery follows the due times, so the order of publishing does not apply.
        world.Oracle.Abandoned(number);
        var planned = new PlannedDelivery
        {
            Topic = Target,
            Time = DateTimeOffset.FromUnixTimeMilliseconds(dueUs / 1000),
            Id = world.Random.Next(2) == 0 ? null : number.ToString("x"),
        };
        return Encode(PlannedDelivery.WaitingTopic, number, [.. planned.ToHeaders()]);
    }

    public static Proposal Encode(string topic, ulong number, params MessageHeader[] headers)
    {
        byte[] payload = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(payload, number);
        var writer = new MessageBatchWriter();
        writer.Begin(topic);
        var content = new MessageContent { Payload = payload, Headers = headers };
        bool isAdded = writer.TryAdd(content, out MessageBatchError error);
        Check.That(isAdded, $"cannot encode a delayed message: {error}");
        return Proposal.Of(EntryKind.Messages, writer.Body.Span);
    }

    private void CheckWaiting()
    {
        if (topics.Find(PlannedDelivery.WaitingTopic)?.Partitions[0] is not { } partition)
        {
            return;
        }

        while (_nextOffset < partition.EndOffset)
        {
            _waiting.Add(_nextOffset++);
        }

        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            int offset = _waiting[i];
            ulong number = partition.Numbers[offset];
            (long dueUs, ModelTopic target) = _sent[number];
            bool isDelivered = target.Places.ContainsKey(number);
            Check.That(!isDelivered || NowUs >= dueUs, $"delayed message {number} was delivered early, by {dueUs - NowUs} us");
            if (offset < partition.FirstOffset || partition.IsHole(offset))
            {
                Check.That(isDelivered || target.DeletedAt is not null, $"delayed message {number} was removed undelivered");
                world.Tally.Add(isDelivered ? "delayed messages delivered" : "delayed messages of deleted topics");
                _waiting.RemoveAt(i);
            }
        }
    }
}
