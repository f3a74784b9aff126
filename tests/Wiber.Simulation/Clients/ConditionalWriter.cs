using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Reads a key that plain and transactional clients also write, and replaces or deletes it conditionally. <see cref="MessageModel"/>
/// checks each entry. This class checks the client's history: a success replaced the value that was read, and a conflict is never stored.
/// </summary>
internal sealed class ConditionalWriter(World world, int client, IReadOnlyList<SimulatedNode> nodes, LogModel model)
{
    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);
    private readonly List<(ModelTopic Topic, ulong Number)> _conflicts = [];
    private (Batch Batch, long ExpectedOffset)? _update;
    private int _sequence;
    private bool _isInFlight;
    private long _nextUs;

    public void Step()
    {
        if (_isInFlight)
        {
            Poll();
        }
        else if (!world.IsHealed && world.Events.NowUs >= _nextUs && (_update ??= Prepare()) is { } update)
        {
            Send(update.Batch, update.ExpectedOffset);
        }
    }

    /// <summary>Call this at the end of the run, when no earlier attempt is in flight.</summary>
    public void CheckConflicts()
    {
        foreach ((ModelTopic topic, ulong number) in _conflicts)
        {
            Check.That(!topic.Places.ContainsKey(number), $"message {number} is stored although its writer received a conflict");
        }
    }

    /// <summary>The only key of a <see cref="Batch"/> with one shared key is "0".</summary>
    private long? ReadOffset()
    {
        var filter = new ReadFilter { Key = "0"u8.ToArray(), Current = true };
        var read = new TopicRead { Topic = SimulatedClient.CompactedTopic, Partition = 0, Filter = filter, MessagesMax = 1, BytesMax = 1 };
        SimulatedNode node = _call.Leader;
        long? offset = null;
        if (node.IsUp && node.Core.Role == Role.Leader && node.Broker.FindTopic(read.Topic) is not null
            && node.Broker.CountUnindexed(read.Topic) == 0)
        {
            node.TryServe(() =>
                offset = node.Broker.ReadLast(read, LogPlace.End).Messages is [var current] ? current.Offset : OutgoingMessage.NoValue);
        }

        return offset;
    }

    private (Batch, long)? Prepare()
    {
        if (ReadOffset() is not { } offset)
        {
            _call.FollowLeader();
            return null;
        }

        ulong number = ClientOracle.NumberOf(client, ++_sequence, 0);
        world.Oracle.Sent(SimulatedClient.CompactedTopic, number);

        // After a rejection, a copy that is still in flight can reach a recreated topic out of order.
        world.Oracle.Abandoned(number);
        var batch = new Batch(SimulatedClient.CompactedTopic, 0, (ulong)client, (ulong)_sequence, [number], HasKeys: true, sizeof(ulong));
        return (batch with { SharedKeys = 1 }, offset);
    }

    private void Send(Batch batch, long expectedOffset)
    {
        batch = world.Mutant == Mutant.ConditionalRetryNotRecognized ? batch with { Sequence = (ulong)++_sequence } : batch;
        Proposal plain = batch.Encode(partitions: 1, turn: 0, Mutant.None)[0].Proposal;
        byte[] conditional = BatchCondition.Add(plain.Record.Span.Slice(LogRecordHeader.Bytes, plain.BodyBytes), expectedOffset);
        bool skipsCondition = world.Mutant == Mutant.ConditionCheckedBeforeLog && ReadOffset() == expectedOffset;
        _isInFlight = true;
        _call.Begin(skipsCondition ? plain : Proposal.Of(EntryKind.Messages, conditional));
    }

    private void Poll()
    {
        switch (_call.Poll())
        {
            case CallProgress.Failed:
                (_isInFlight, _nextUs) = (false, world.Events.NowUs + _call.RetryUs);
                break;
            case CallProgress.Answered:
                Record(_call.Pending[0].Task.Result.Outcome!, _update!.Value.Batch, _update.Value.ExpectedOffset);
                (_isInFlight, _update, _nextUs) = (false, null, world.Events.NowUs + world.Random.Next(200_000));
                break;
        }
    }

    private void Record(ApplyOutcome outcome, Batch batch, long expectedOffset)
    {
        world.Oracle.Told($"writer {client}", outcome);
        world.Tally.Add($"conditional publishes: {outcome.Status}");
        ModelTopic? topic = model[outcome.Entry.Index].Topic;
        if (outcome.IsStored)
        {
            world.Oracle.Acknowledge(outcome, batch.Numbers);
            Check.That(
                topic!.Partitions[0].Keys.Follows(outcome[0].Offset, expectedOffset),
                $"lost update: the message at offset {outcome[0].Offset} did not replace the expected offset {expectedOffset}");
        }
        else if (outcome.Status == ApplyStatus.ConditionFailed)
        {
            _conflicts.Add((topic!, batch.Numbers[0]));
        }
    }
}
