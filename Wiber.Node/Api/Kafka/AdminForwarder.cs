using System.Collections.Frozen;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Reading;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Forwards admin requests from a follower to the leader, as Kafka's brokers forward them to the controller. They travel over the
/// peer port with the client's token, so the leader authorizes the client, not the follower.
/// </summary>
internal sealed class AdminForwarder(
    ReplicaLoop loop, Leadership leadership, NodeAddresses addresses, ReadGate gate, PeerClient peers) : IDisposable
{
    /// <summary>Each request occupies one of the leader's peer connections.</summary>
    private const int InFlightMax = 4;

    private const ulong LeaderWaitMs = 2_000;

    /// <summary>
    /// CreateTopics, DeleteTopics, CreateAcls, DeleteAcls, AlterConfigs, CreatePartitions, IncrementalAlterConfigs and
    /// AlterUserScramCredentials.
    /// </summary>
    private static readonly FrozenSet<short> Keys = [19, 20, 30, 31, 33, 37, 44, 51];

    private readonly SemaphoreSlim _inFlight = new(InFlightMax);

    public static bool IsForwarded(short key) => Keys.Contains(key);

    /// <summary>
    /// Returns the body of the leader's response, or null if this node must handle the request. A follower then returns
    /// NOT_CONTROLLER, and the client retries.
    /// </summary>
    public async Task<byte[]?> TryForwardAsync(short key, Action<KafkaWriter, short> writeRequest, KafkaCall call)
    {
        await leadership.WaitAsync(LeaderWaitMs, call.Ended);

        // A silent leader must not hold the request past the next election.
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(call.Ended, loop.LeaderChanged);
        ReplicaStatus status = loop.Status;
        if (call.IsForwarded || status.Role == Role.Leader || status.Leader is not { } id
            || status.Membership.Find(id) is not { } leader)
        {
            return null;
        }

        var writer = new KafkaWriter();
        new KafkaRequestHeader(key, call.Version, 0, call.Client.Id).Write(writer);
        writeRequest(writer, call.Version);
        try
        {
            byte[] response = await SendAsync(addresses.PeerUri(leader), writer.Written, call.Access.Token, waiting.Token);
            call.Memory.ReserveResponse(items: 0, response.Length);

            // The client's next request on this connection must see the change.
            await gate.TryConfirmAsync(call.Ended);
            return response;
        }
        catch (Exception exception) when (exception is PeerAnswerException or OperationCanceledException)
        {
            call.Ended.ThrowIfCancellationRequested();
            return null;
        }
    }

    public void Dispose() => _inFlight.Dispose();

    private async Task<byte[]> SendAsync(Uri leader, ReadOnlyMemory<byte> request, string? token, CancellationToken waiting)
    {
        await _inFlight.WaitAsync(waiting);
        try
        {
            return await peers.ForwardKafkaAsync(leader, request, token, KafkaMemory.ResponseBytesMax, waiting);
        }
        finally
        {
            _inFlight.Release();
        }
    }
}
