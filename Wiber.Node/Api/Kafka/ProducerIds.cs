using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Gives each producer an id that no other one ever gets, on any node. They come in blocks, one entry of the log each, so nearly
/// all are given from memory. Thread-safe.
/// </summary>
internal sealed class ProducerIds(ReplicaLoop loop, LogProposer proposer, NodeAddresses addresses, PeerClient peers)
{
    private readonly SemaphoreSlim _gate = new(1);
    private ProducerIdBlock _left;

    /// <summary>The next id; null if the leader cannot reserve any now, so that the client must retry.</summary>
    public async ValueTask<long?> TryNextAsync(CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            if (_left.Count == 0)
            {
                _left = await TryReserveAsync(cancellationToken) ?? await AskLeaderAsync(cancellationToken) ?? default;
            }

            if (_left.Count == 0)
            {
                return null;
            }

            ulong next = _left.First;
            _left = new ProducerIdBlock(next + 1, _left.Count - 1);
            return (long)next;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Ids for somebody else to give out; null if this node does not lead, or there are none now.</summary>
    public async Task<ProducerIdBlock?> TryReserveAsync(CancellationToken cancellationToken)
    {
        if (loop.Status.Role != Role.Leader)
        {
            return null;
        }

        try
        {
            // A block whose outcome is unknown is never used.
            ApplyOutcome outcome = await proposer.ProposeAsync(new ReserveProducerIds(), Caller.Cluster).WaitAsync(cancellationToken);
            return ProducerIdBlock.Of(outcome.Entry);
        }
        catch (ProblemException)
        {
            return null;
        }
    }

    private async Task<ProducerIdBlock?> AskLeaderAsync(CancellationToken cancellationToken)
    {
        ReplicaStatus status = loop.Status;
        if (status.Role == Role.Leader || status.Leader is not { } id || status.Membership.Find(id) is not { } leader)
        {
            return null;
        }

        try
        {
            return await peers.ReserveProducerIdsAsync(addresses.PeerUri(leader), cancellationToken);
        }
        catch (PeerAnswerException)
        {
            return null;
        }
    }
}

/// <summary><c>POST /raft/v1/producer-ids</c>: ids for another node to give out. Only the leader has some.</summary>
internal sealed class ProducerIdsEndpoint(ProducerIds ids)
{
    public async Task HandleAsync(HttpContext context)
    {
        if (await ids.TryReserveAsync(context.RequestAborted) is { } block)
        {
            await context.Response.WriteAsJsonAsync(
                block, PeerJsonContext.Default.ProducerIdBlock, cancellationToken: context.RequestAborted);
        }
        else
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
    }
}
