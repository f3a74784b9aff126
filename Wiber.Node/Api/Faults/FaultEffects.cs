using Wiber.Client.Faults;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Security;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>Applies the fired faults to this node's connections, links, disk and groups. Every node does so for itself.</summary>
internal sealed class FaultEffects(
    NodeId self, FaultTable table, AdmissionControl admission, PeerNetwork network, DiskWatch disk, ReplicaLoop loop,
    MemberEviction eviction, LogProposer proposer, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly HashSet<long> _started = [];

    public bool IsCut => table.IsArmed && table.InEffect(FaultKind.Cut).Any();

    /// <summary>Waits for the injected delay of a request, if there is one, or until that fault ends.</summary>
    public Task DelayAsync(CancellationToken aborted)
    {
        return table.IsArmed ? WaitAsync(table.NowUs) : Task.CompletedTask;

        async Task WaitAsync(long startUs)
        {
            while (table.InEffect(FaultKind.Delay).Any(rule => table.NowUs < startUs + (rule.Fault.DelayMs * 1_000)))
            {
                await Task.Delay(FaultPoints.HoldPoll, aborted);
            }
        }
    }

    /// <summary>Middleware that cuts or delays the requests of producers and consumers. A test can still inspect the cluster.</summary>
    public Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        return table.IsArmed && CarriesMessages(context.GetEndpoint()) ? DisturbAsync() : next(context);

        async Task DisturbAsync()
        {
            await DelayAsync(context.RequestAborted);
            if (IsCut)
            {
                context.Abort();
                return;
            }

            await next(context);
        }
    }

    /// <summary>Starts and ends effects. Call it when the rules have changed, and periodically.</summary>
    public void Apply()
    {
        FaultRule[] started;
        lock (_gate)
        {
            FaultRule[] rules = table.Record.Rules;
            _started.IntersectWith(rules.Select(rule => rule.Id));
            started = [.. rules.Where(rule => rule.Hit is not null && _started.Add(rule.Id))];
            Fault[] fills = [.. table.InEffect(FaultKind.FillDisk).Select(rule => rule.Fault)];
            admission.AreDisksFilled = fills.Any(fault => fault.Node is null);
            disk.Space.IsFilled = fills.Any(fault => fault.Node == self.Value);
            network.Isolation.Muted =
            [
                .. table.InEffect(FaultKind.DropLink).Where(rule => (rule.Fault.Node ?? rule.Hit!.Leader) == self.Value).Select(rule => rule.Fault.To),
            ];
        }

        Array.ForEach(started, Start);
    }

    private static bool CarriesMessages(Endpoint? endpoint) => AccessRules.ActionOf(endpoint)
        is ClientAction.Publish or ClientAction.ReadFiltered or ClientAction.ReadTopic or ClientAction.Consume or ClientAction.Transact;

    private void Start(FaultRule rule)
    {
        logger.LogInformation("[{Node}] FAULT -> {Fault}", self, rule.Fault);
        if (rule.Fault.Kind == FaultKind.Cut && rule.IsInEffect(table.NowUs))
        {
            admission.Quotas.Clients.Close(client => client.Protocol != "http" || CarriesMessages(client.Endpoint));
        }
        else if (rule.Fault.Kind == FaultKind.Rebalance && rule.Hit!.Leader == self.Value && loop.Status.Role == Role.Leader)
        {
            // A seed's other faults may have removed the members.
            if (!eviction.HasMembers(rule.Fault.Group!) && rule.Fault.Seed is null)
            {
                table.Update(rule with { Error = "the group had no member; add the fault after a consumer has joined" });
            }

            // A failure means a failover, which disturbs the group as well.
            _ = eviction.RebalanceAsync(proposer, rule.Fault.Group!).ContinueWith(task => task.Exception, TaskScheduler.Default);
        }
    }
}
