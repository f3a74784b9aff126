using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Faults;

namespace Wiber.Simulation.Runs;

// What must happen after faults that no cluster can mask.
public sealed partial class SimulationRun
{
    private const int OperatorTicks = 1_000;
    private const int ForkTicks = 2_000;

    private readonly CopyCensus _census;
    private int _acceptances;
    private string? _earlyEnd;

    /// <summary>From the drills on, no fault justifies a wait or a second history.</summary>
    private bool _isGuaranteed;

    /// <summary>Returns the fault that has caused a fork, or null if it is a bug.</summary>
    private string? Explain(ForkException fork) => _isGuaranteed ? null
        : fork.Terms.Select(_checker.FindBlindSupport).FirstOrDefault(cause => cause is not null)
            ?? (_checker.IsCommitted(fork.First) && _census.IsLost(fork.First, fork.Terms.Max())
                ? "faults had destroyed every copy of the committed entry, except on learners that were down at the election"
                : null);

    private void RunToAnyEnd()
    {
        try
        {
            Run();
        }
        catch (SalvageNeededException)
        {
            _world.Tally.Add("runs that end by waiting for a salvage");
            _earlyEnd = $"tick {_tick}: the cluster waits for a salvage";
        }
        catch (ForkException fork) when (Explain(fork) is { } cause)
        {
            _world.Tally.Add("runs that end with two histories");
            _earlyEnd = $"tick {_tick}: {fork.Message}. Cause: {cause}";
            _world.Trace.Line("", $"forked: {_earlyEnd}");
            CheckFork();
        }
    }

    private void CutPowerUnderLoad()
    {
        _isGuaranteed = true;
        _faults.Heal();
        _network.LimitDelay(_electionTimeoutUs / 4);
        var drill = new PowerCutDrill(_world, _nodes, _faults, WaitFor);
        for (int torn = 0, cuts = 0; torn < _options.PowerCuts; cuts++)
        {
            Check.That(cuts < 100 * (torn + 1), $"only {torn} of {cuts} power cuts tore a write");
            long sinceUs = _world.Events.NowUs;
            WaitFor(() => _clients.Count == 0 || _clients.Exists(client => client.LastAcknowledgedBegunUs >= sinceUs), "a new message");
            torn += drill.Run() ? 1 : 0;
        }
    }

    /// <summary>It is last, because the cluster may not survive it. Small disks have no space for a second copy.</summary>
    private void DrillLosses(List<SimulatedNode> stopped)
    {
        // A mutant must be found by the check that it is for.
        if (_world.Mutant != Mutant.None || _world.Load.FillsDisks || stopped[0].Core.Membership.Voters.Count < 3)
        {
            return;
        }

        stopped.ForEach(node => node.Kill());
        if (new LossDrill(_world, stopped, _faults, _model.Topics).Run(_nodes.Except(stopped)))
        {
            List<SimulatedNode>? members = null;
            WaitFor(() => (members = FindMembersAtRest()) is not null, "all members at rest after the loss drill");
            CheckEqual(members!);
        }
    }

    /// <summary>Ends a reported wait, but only for disk space, or if the cluster cannot know that nothing is lost. Returns whether it did.</summary>
    private bool ActAsOperator()
    {
        if (_tick % OperatorTicks != OperatorTicks - 1)
        {
            return false;
        }

        if (_nodes.Find(node => node.Wait?.Loss == LogIndex.Zero && node.LacksSpaceToRebuild) is { } full)
        {
            _world.Tally.Add("rebuilds without space for a second copy");
            full.AcceptLoss(LogIndex.Zero);
            return ++_acceptances < 2 * _nodes.Count;
        }

        if (_isGuaranteed || _nodes.All(node => node.Wait is null) || !_census.JustifiesWait())
        {
            return false;
        }

        SimulatedNode waiting = _nodes.Find(node => node.Wait?.Loss is not null) ?? throw new SalvageNeededException();
        _world.Tally.Add("losses accepted");
        _world.Trace.Line(waiting.Name, $"the operator ends its wait: {waiting.Wait}");
        LogIndex after = waiting.Wait!.Loss!.Value;
        _census.Accepted.UnionWith(waiting.Record.Links.Select(LogEnd.Of).Concat(waiting.Record.Forgotten).Where(entry => entry.Index > after));
        waiting.AcceptLoss(after);
        return ++_acceptances < 2 * _nodes.Count;
    }

    /// <summary>No node may crash or discard its history, and no node may follow a leader that has another one.</summary>
    private void CheckFork()
    {
        _checker.IsForked = true;
        _nodes.ForEach(node => node.Kill());
        _world.Events.Clear();
        _faults.Heal();
        _network.LimitDelay(_electionTimeoutUs / 4);

        // The nodes with the most entries start last, so that the others can continue without them.
        foreach (SimulatedNode node in _nodes.Where(node => node.Record.LastIndex >= _checker.Committed))
        {
            _faults.Hold(node);
            _world.Events.After(ForkTicks * World.TickUs / 4, () => _faults.Release(node));
        }

        for (long end = _tick + ForkTicks; _tick < end;)
        {
            Tick();
        }

        _world.Tally.Add("conflicts reported", _nodes.Count(node => node.IsInConflict));
        foreach (IGrouping<(NodeId?, LogIndex), SimulatedNode> same in _nodes
            .Where(node => node is { IsUp: true, Core.Leader: not null })
            .GroupBy(node => (node.Core.Leader, node.AppliedIndex)))
        {
            Check.That(same.DistinctBy(node => node.Broker.Applied).Count() == 1, $"a node follows another history ({Describe()})");
        }
    }

    private sealed class SalvageNeededException : Exception;
}
