using Wiber.Node.Broker;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Jobs;

/// <summary>
/// On the leader, raises the <see cref="ClusterVersion"/> as soon as every member has said that it knows the newer one. A member
/// that is away has said nothing: it may come back with an older build. Ends when the cluster has what this build knows.
/// </summary>
internal sealed class VersionRaiser(
    MessageBroker broker, ReplicaLoop loop, PeerNetwork peers, ILogger logger, Action<Exception> onFatal) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _stop = new();
    private Task _run = Task.CompletedTask;

    /// <summary>What a cluster may have whose members all know a <see cref="MessageVersion"/>.</summary>
    public static int AllowedBy(ushort messageVersion) => messageVersion switch
    {
        >= MessageVersion.Archive => ClusterVersion.Archive,
        >= MessageVersion.Kafka => ClusterVersion.Kafka,
        _ => ClusterVersion.First,
    };

    public void Start() => _run = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(Interval);
        try
        {
            while (broker.ClusterVersion < ClusterVersion.Newest)
            {
                int allowed = loop.Status.Role == Role.Leader ? AllowedBy(peers.CommonVersion) : ClusterVersion.First;
                if (allowed > broker.ClusterVersion)
                {
                    await RaiseAsync(allowed);
                }

                await timer.WaitForNextTickAsync(_stop.Token);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node stops.
        }
        catch (InvariantException exception)
        {
            onFatal(exception);
        }
    }

    private async Task RaiseAsync(int version)
    {
        // Refused or not known: then it is asked for again, and counts once.
        var pending = new PendingProposal(Proposal.Of(EntryKind.Command, new RaiseVersion(version, broker.RestoredTo).Encode()));
        if (loop.TryPropose(pending)
            && (await pending.Task.AsTask().WaitAsync(_stop.Token)).Outcome?.Status == ApplyStatus.VersionRaised)
        {
            logger.LogInformation(
                "VERSION -> raised the cluster version to {Version}, which all nodes support; "
                + "nodes that run an older version of Wiber cannot join",
                version);
        }
    }
}
