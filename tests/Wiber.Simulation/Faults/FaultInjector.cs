using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Members;
using Wiber.Simulation.Network;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Makes things go wrong, each kind by chance at the rate of the seed's plan, and lets them go right again after a while.
/// </summary>
internal sealed class FaultInjector(
    World world, IReadOnlyList<SimulatedNode> nodes, SimulatedNetwork network, ClusterFile file, LossBudget budget)
{
    private const int Second = 1_000_000;

    private readonly long[] _startUs = new long[nodes.Count];
    private readonly Reverter _reverter = new(world, budget);
    private long _fallingUntilUs;
    private Term _fallenTerm;

    /// <summary>To be called every tick.</summary>
    public void Step()
    {
        foreach (SimulatedNode node in nodes)
        {
            if (!node.IsRunning && world.Events.NowUs >= _startUs[node.Number])
            {
                Start(node);
            }
        }

        if (!world.IsHealed)
        {
            BreakNetwork();
            BreakNodes();
            BreakDisks();
            BreakOthers();
            LoseDisks();
            _reverter.Step();
        }
    }

    /// <summary>Everything is put right, for good.</summary>
    public void Heal()
    {
        world.IsHealed = true;
        network.Heal();
        for (int from = 0; from < nodes.Count; from++)
        {
            for (int to = 0; to < nodes.Count; to++)
            {
                network.Clog(from, to, 0);
            }
        }

        foreach (SimulatedNode node in nodes)
        {
            node.HealDisk();
            node.Resume();
            node.Clock.Thaw();
            _startUs[node.Number] = 0;
        }
    }

    /// <summary>Reverts a follower; false if there is none.</summary>
    public bool RevertFollower(IEnumerable<SimulatedNode> members)
    {
        SimulatedNode? follower = members.FirstOrDefault(node => world.Plan.RevertInterval > 0 && node.HasCopy && node != Leader()
            && budget.MayRevert(node));
        if (follower is not null)
        {
            Down(follower, losesPower: false);
            follower.Revert();
        }

        return follower is not null;
    }

    /// <summary>Stops a node until <see cref="Release"/>.</summary>
    public void Hold(SimulatedNode node, bool losesPower = false)
    {
        Down(node, losesPower);
        PreventRestart(node);
    }

    /// <summary>If the node goes down, it stays down until <see cref="Release"/>.</summary>
    public void PreventRestart(SimulatedNode node) => _startUs[node.Number] = long.MaxValue;

    public void Release(SimulatedNode node) => _startUs[node.Number] = 0;

    private void Start(SimulatedNode node)
    {
        _reverter.RevertByChance(node);
        if (!node.Start(node.InstalledConfig ?? file.Config))
        {
            StartLater(node);
        }
    }

    private bool IsDue(int interval) => interval > 0 && world.Random.Next(interval) == 0;

    private SimulatedNode? Leader() =>
        nodes.Where(each => each.IsUp && each.Core.Role == Role.Leader).MaxBy(each => each.Core.CurrentTerm);

    private SimulatedNode Any() => nodes[world.Random.Next(nodes.Count)];

    private void BreakNetwork()
    {
        if (IsDue(world.Plan.ClogInterval))
        {
            Note("clogged links");
            network.Clog(Any().Number, Any().Number, world.Random.Next(3 * Second));
        }

        if (IsDue(world.Plan.CutInterval))
        {
            Cut();
        }

        CutOffLeaders();
    }

    private void Cut()
    {
        int shape = world.Random.Next(3);
        int durationUs = world.Random.Next(50_000, world.Random.Next(2) == 0 ? Second : 6 * Second);
        SimulatedNode alone = Leader() is { } leader && world.Random.Next(2) == 0 ? leader : Any();
        switch (shape)
        {
            case 0:
                Note("partitions of one node");
                Isolate(alone, durationUs);
                break;
            case 1:
                Note("one-way partitions");
                bool isDeaf = world.Random.Next(2) == 0;
                foreach (SimulatedNode other in nodes.Where(each => each != alone))
                {
                    network.Cut(isDeaf ? other.Number : alone.Number, isDeaf ? alone.Number : other.Number);
                }

                break;
            default:
                Note("links cut");
                network.Cut(alone.Number, Any().Number);
                break;
        }

        world.Events.After(durationUs, network.Heal);
    }

    /// <summary>
    /// Cuts off each leader soon after it was elected and lets the one before come back, so that logs part and meet again (Raft,
    /// figure 8).
    /// </summary>
    private void CutOffLeaders()
    {
        if (IsDue(world.Plan.FallInterval))
        {
            Note("times of falling leaders");
            _fallingUntilUs = world.Events.NowUs + world.Random.Next(10 * Second);
        }

        if (world.Events.NowUs < _fallingUntilUs && Leader() is { } leader && _fallenTerm < leader.Core.CurrentTerm)
        {
            _fallenTerm = leader.Core.CurrentTerm;
            world.Events.After(world.Random.Next(150_000), () => CutOffInTurn(leader));
        }
    }

    private void CutOffInTurn(SimulatedNode leader)
    {
        network.Heal();
        if (!world.IsHealed)
        {
            int durationUs = world.Random.Next(3 * Second);
            Isolate(leader, durationUs);
            world.Events.After(durationUs, network.Heal);
        }
    }

    /// <summary>
    /// As when a machine is moved: besides, it may stand still, and not hear at once how long; or its disk, which is elsewhere,
    /// comes back after the others.
    /// </summary>
    private void Isolate(SimulatedNode alone, int durationUs)
    {
        foreach (SimulatedNode other in nodes.Where(each => each != alone))
        {
            network.Cut(alone.Number, other.Number);
            network.Cut(other.Number, alone.Number);
        }

        switch (world.Random.Next(3))
        {
            case 0:
                alone.Pause(world.Random.Next(10_000, 3 * Second));
                break;
            case 1:
                alone.HangDisk(durationUs + world.Random.Next(Second));
                break;
        }
    }

    private void BreakNodes()
    {
        if (IsDue(world.Plan.CrashInterval) || IsDue(world.Plan.RevertInterval))
        {
            Down(Any(), losesPower: false);
        }

        if (IsDue(world.Plan.PowerLossInterval))
        {
            SimulatedNode node = Any();
            if (world.Random.Next(2) == 0)
            {
                node.LosePowerInWrite();
            }
            else
            {
                Down(node, losesPower: true);
            }
        }

        if (IsDue(world.Plan.AllDownInterval))
        {
            Note("crashes of all");
            bool losesPower = world.Random.Next(2) == 0;
            foreach (SimulatedNode node in nodes)
            {
                Down(node, losesPower);
            }
        }

        if (IsDue(world.Plan.PauseInterval))
        {
            Note("pauses");
            Any().Pause(world.Random.Next(10_000, 4 * Second));
        }
    }

    private void Down(SimulatedNode node, bool losesPower)
    {
        if (!node.IsRunning)
        {
            return;
        }

        Note(losesPower ? "power losses" : "crashes");
        world.Trace.Line(node.Name, $"goes down");
        if (losesPower)
        {
            node.LosePower();
        }
        else if (world.Events.NowUs / World.TickUs % 3 == 0)
        {
            node.Exit();
        }
        else
        {
            node.Kill();
        }

        StartLater(node);
        NodeId id = node.Id;
        foreach (SimulatedNode other in nodes.Where(each => each != node && world.Random.Next(4) > 0))
        {
            TellDisconnected(other, id);
        }
    }

    private void StartLater(SimulatedNode node) =>
        _startUs[node.Number] = world.IsHealed ? 0 : world.Events.NowUs + world.Random.Next(2 * Second);

    private void TellDisconnected(SimulatedNode node, NodeId peer) =>
        world.Events.After(world.Random.Next(100, 20_000), () => node.Offer(new ReplicaEvent.Disconnected(peer)));

    private void BreakDisks()
    {
        if (IsDue(world.Plan.SlowDiskInterval))
        {
            DelayDisk(Any(), world.Random.Next(8 * Second));
        }

        if (IsDue(world.Plan.FullDiskInterval))
        {
            Note("full disks");
            SimulatedNode node = Any();
            node.SetDiskFull(true);
            world.Events.After(world.Random.Next(10 * Second), () => node.SetDiskFull(false));
        }

        if (IsDue(world.Plan.FailedSyncInterval) && Any() is { IsUp: true } failing)
        {
            Note("failed syncs and writes");
            failing.FailNextSync(isWrite: world.Random.Next(3) == 0);
        }
    }

    private void DelayDisk(SimulatedNode node, int durationUs)
    {
        if (durationUs % 3 == 0)
        {
            Note("hanging disks");
            (Leader() ?? node).HangDisk(durationUs);
        }
        else
        {
            Note("slow disks");
            node.SlowDisk(durationUs);
        }
    }

    private void BreakOthers()
    {
        if (IsDue(world.Plan.ClockInterval))
        {
            Note("clock faults");
            BreakClock(Any());
        }

        if (IsDue(world.Plan.DisconnectInterval) && Any() is { IsUp: true } node)
        {
            Note("connections lost");
            TellDisconnected(node, Any().Id);
        }

        if (IsDue(world.Plan.TransferInterval) && Leader() is { } leader)
        {
            Note("transfers asked for");
            leader.Offer(new ReplicaEvent.TransferRequested());
        }
    }

    /// <summary>What is lost for good, as long as the cluster survives it.</summary>
    private void LoseDisks()
    {
        if (IsDue(world.Plan.WipeInterval) && Any() is var wiped && budget.MayLose(wiped))
        {
            Note("disks lost");
            Down(wiped, losesPower: false);
            wiped.Wipe();
        }

        if (IsDue(world.Plan.StateLossInterval) && Any() is { IsStateLost: false } forgetful && budget.MayLose(forgetful))
        {
            Note("broker files lost");
            Down(forgetful, losesPower: false);
            forgetful.LoseState();
        }

        if (IsDue(world.Plan.RotInterval))
        {
            Damage([.. nodes.Where(_ => world.Random.Next(2) == 0)]);
        }

        if (IsDue(world.Plan.ArchiveRotInterval) && Any() is { IsWhole: true } node && budget.MayLose(node) && node.RotArchive())
        {
            Note("bits flipped in archive files");
        }
    }

    /// <summary>Hits any number of nodes at once. The <see cref="LossBudget"/> limits lost identities, votes and last copies.</summary>
    private void Damage(SimulatedNode[] victims)
    {
        int kind = world.Random.Next(8);
        int restart = world.Random.Next(3);
        foreach (SimulatedNode node in victims)
        {
            if (restart > 0 && kind > 0)
            {
                Down(node, losesPower: restart == 2);
            }

            bool mayLose = budget.MayLose(node);
            bool mayCorruptLog = budget.MayCorruptLog(node);
            switch (kind)
            {
                case 0:
                    node.MountCopyOf(Any());
                    break;
                case 1:
                    Note("read errors");
                    node.FailLogReads(world.Random.Next(8 * Second));
                    break;
                case 2 when mayCorruptLog && node.RotEntry(node.Record.LastIndex):
                    Note("bits flipped in the last write");
                    break;
                case 3 or 4 when mayCorruptLog && node.Rot(IsLog):
                case > 4 when node.Rot(path => SimulatedNode.IsIrreplaceable(path) ? mayLose : mayCorruptLog || !IsLog(path)):
                    Note("bits flipped on disks");
                    break;
            }
        }
    }

    private static bool IsLog(string path) => path.StartsWith(StorageLayout.LogFolder, StringComparison.Ordinal);

    private void BreakClock(SimulatedNode node)
    {
        switch (world.Random.Next(3))
        {
            case 0:
                node.Clock.Jump(world.Random.Next(100 * Second));
                break;
            case 1:
                node.Clock.Jump(-world.Random.Next(100 * Second));
                break;
            default:
                node.Clock.Freeze();
                world.Events.After(world.Random.Next(20 * Second), node.Clock.Thaw);
                break;
        }
    }

    private void Note(string fault)
    {
        world.Tally.Add(fault);
        world.Trace.Line("", $"fault: {fault}");
    }
}
