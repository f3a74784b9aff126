using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Background.Writes;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Problem = Wiber.Node.Api.Problems.Problem;
using PublishAnswer = Wiber.Client.Api.PublishAnswer;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Stores messages of protocols that know no redirect: here if this node leads, else through the leader. Always on the disks of a
/// majority, whatever acks the topic has.
/// </summary>
internal sealed class RelayPublisher(
    ClusterConfig clusterConfig, ReplicaLoop loop, Leadership leadership, NodeLimits limits, PeerNetwork network,
    TopicResolver topics, Publisher publisher, ReadGate gate) : IDisposable
{
    private static readonly TimeSpan ForwardTimeout = TimeSpan.FromSeconds(5);

    // Who asks shows a token; this node has none of its own. Most nodes never forward, and start faster without.
    private readonly Lazy<WiberClient> _others = new(
        () => new WiberClient(
            clusterConfig.WithoutId(),
            new WiberClientOptions { Token = "", Proxy = "", UsesShellRemedies = true }.WithIdleTimeout(ForwardTimeout)));

    /// <summary>Stores a message.</summary>
    /// <param name="topic">Its topic.</param>
    /// <param name="message">The message, with an id.</param>
    /// <param name="sender">The client, whose token is passed on to the leader.</param>
    /// <param name="cancellationToken">Ends the waiting for the leader.</param>
    /// <exception cref="ProblemException">It was not stored, or that is not known.</exception>
    /// <exception cref="WiberApiException">The leader says so.</exception>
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
        WiberClient client = sender.Token is { } token ? _others.Value.WithToken(token) : _others.Value;
        PublishAnswer answer = await client.PublishAsync(
            topic, message with { KeepFirst = true }, Acks.Quorum, cancellationToken: cancellationToken);
        return new RelayOutcome(answer.Duplicate, IsForwarded: true);
    }

    public void Dispose()
    {
        if (_others.IsValueCreated)
        {
            _others.Value.Dispose();
        }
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
        TopicDescription topic = await topics.FindAsync(name, caller);
        WriteResult result = await publisher.WriteAsync(caller, WritePolicy.Default, topic, message.ToContent());
        PublishProblems.RequireStored(leadership, result);
        return result.Describe(default).IsDuplicate;
    }
}

/// <summary>How a message was stored.</summary>
/// <param name="IsDuplicate">It was there before.</param>
/// <param name="IsForwarded">Through another node, which leads.</param>
internal readonly record struct RelayOutcome(bool IsDuplicate, bool IsForwarded);
