using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Stores messages of protocols that know no redirect: here if this node leads, else through the leader. Always on the disks of a
/// majority, whatever acks the topic has.
/// </summary>
internal sealed class RelayPublisher(
    ReplicaLoop loop, Leadership leadership, NodeLimits limits, PeerNetwork network, TopicResolver topics, Publisher publisher, ReadGate gate,
    LeaderForwarder forwarder)
{
    /// <summary>Stores a message.</summary>
    /// <param name="topic">Its topic.</param>
    /// <param name="message">The message, with an id.</param>
    /// <param name="sender">The client, whose token is passed on to the leader.</param>
    /// <param name="cancellationToken">Ends the waiting for the leader.</param>
    /// <exception cref="ProblemException">It was not stored, or that is not known.</exception>
    public async Task<RelayOutcome> PublishAsync(
        string topic, OutgoingMessage message, SessionAccess sender, CancellationToken cancellationToken)
    {
        if (await TryStoreAsync(sender.Caller, topic, message) is { } isDuplicate)
        {
            return new RelayOutcome(isDuplicate, IsForwarded: false);
        }

        PeerIsolation isolation = network.Isolation;
        if (isolation.IsAny && (loop.Status.Leader is not { } leader || isolation.IsFrom(leader)))
        {
            // The way to another node leads through the network that this one is cut off from.
            throw new ProblemException(Problem.NoLeader());
        }

        using LimitUse use = limits.OpenForwarded(sender.Caller);
        string path = $"/v1/topics/{Uri.EscapeDataString(topic)}/messages?acks=quorum&keepFirst=true";
        byte[] response = await forwarder.PostAsync(path, PublishBody.Of(message).Bytes, sender.Token, cancellationToken);
        return new RelayOutcome(JsonSerializer.Deserialize(response, WiberJsonContext.Default.PublishAnswer)!.Duplicate, IsForwarded: true);
    }

    /// <summary>Stores it here and tells whether it was there before; nothing if another node leads, or took over.</summary>
    private async Task<bool?> TryStoreAsync(Caller caller, string topic, OutgoingMessage message)
    {
        if (loop.Status.Role != Role.Leader)
        {
            return null;
        }

        try
        {
            return await StoreAsync(caller, topic, message);
        }
        catch (ProblemException exception) when (exception.Problem.Code == WiberErrorCodes.NotLeader)
        {
            return null;
        }
    }

    private async Task<bool> StoreAsync(Caller caller, string name, OutgoingMessage message)
    {
        gate.RequireState();
        TopicMetadata topic = await topics.FindAsync(name, caller);
        WriteResult result = await publisher.WriteAsync(caller, WritePolicy.Default, topic, message.ToContent());
        PublishProblems.RequireStored(leadership, result);
        return result.Describe(default).IsDuplicate;
    }
}

/// <summary>How a message was stored.</summary>
/// <param name="IsDuplicate">It was there before.</param>
/// <param name="IsForwarded">Through another node, which leads.</param>
internal readonly record struct RelayOutcome(bool IsDuplicate, bool IsForwarded);
