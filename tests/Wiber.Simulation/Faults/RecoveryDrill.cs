using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Stages one combination of faults that random ones rarely reach. Each leaves an intact copy of every entry and a working network,
/// so the cluster must recover everything without an operator.
/// </summary>
internal sealed class RecoveryDrill(World world, List<SimulatedNode> members, FaultInjector faults, Action<Func<bool>, string> waitFor)
{
    private readonly List<SimulatedNode> _voters = members.FindAll(node => node.Core.Membership.IsVoter(node.Id));

    private SimulatedNode? Leader => members.Where(node => node.IsUp && node.Core.Role == Role.Leader).MaxBy(node => node.Core.CurrentTerm);

    public void Run(int number)
    {
        Action[] drills = [SwapFolders, CorruptEveryLog, CorruptLastWrite, RevertVoters, LoseIdentityBesideCorruptArchives];
        if (_voters.Count >= 3)
        {
            Action drill = drills[number % drills.Length];
            world.Tally.Add($"drills: {drill.Method.Name}");
            world.Trace.Line("", $"drill: {drill.Method.Name}");
            drill();
            members.ForEach(faults.Release);
        }
    }

    private void SwapFolders()
    {
        _voters.ForEach(node => node.MountCopyOf(_voters[(_voters.IndexOf(node) + 1) % _voters.Count]));
        world.RunTicks(400);
    }

    /// <summary>Each of the last entries stays intact on only one voter, and no voter has them all.</summary>
    private void CorruptEveryLog()
    {
        LogIndex last = Commit(_voters.Count, _voters);
        members.ForEach(node => faults.Hold(node));
        foreach ((int i, SimulatedNode keeper) in _voters.Index())
        {
            members.FindAll(node => node != keeper).ForEach(node => node.RotEntry(new LogIndex(last.Value - (ulong)i)));
        }
    }

    /// <summary>The only node with an intact copy of the last write returns long after the others.</summary>
    private void CorruptLastWrite()
    {
        List<SimulatedNode> holders = KeepBareMajority();
        LogIndex last = Commit(1, holders);
        holders.ForEach(node => faults.Hold(node, losesPower: true));
        holders[1..].ForEach(node => node.RotEntry(last));
        members.FindAll(node => node != holders[0]).ForEach(faults.Release);
        world.RunTicks(300);
    }

    /// <summary>Only one node has not forgotten the last entries, and all nodes start together.</summary>
    private void RevertVoters()
    {
        List<SimulatedNode> holders = KeepBareMajority();
        foreach (SimulatedNode node in holders[1..])
        {
            node.DropCopy();
            node.Kill();
        }

        Commit(3, holders);
        holders.ForEach(node => faults.Hold(node));
        holders[1..].FindAll(node => node.HasCopy).ForEach(node => node.Revert());
    }

    private void LoseIdentityBesideCorruptArchives()
    {
        List<SimulatedNode> corrupt = _voters[1..(((_voters.Count - 1) / 2) + 1)].FindAll(node => node.RotArchive());
        corrupt.ForEach(node => node.IsFetchBlocked = true);
        world.RunTicks(900);
        faults.Hold(_voters[0]);
        _voters[0].Rot(path => path == StorageLayout.Identity);
        faults.Release(_voters[0]);
        world.RunTicks(300);
        corrupt.ForEach(node => node.IsFetchBlocked = false);
    }

    private List<SimulatedNode> KeepBareMajority()
    {
        List<SimulatedNode> kept = [.. _voters.OrderBy(_ => world.Random.Next()).Take(Quorum.Size(_voters.Count))];
        members.Except(kept).ToList().ForEach(node => faults.Hold(node));
        return kept;
    }

    /// <summary>Returns the last entry once at least this many more are committed, and on the disks of these nodes.</summary>
    private LogIndex Commit(int count, List<SimulatedNode> holders)
    {
        LogIndex wanted = members.Max(node => node.Record.LastIndex) + (ulong)count;
        waitFor(
            () =>
            {
                if (Leader is { } leader && leader.Core.LastIndex < wanted)
                {
                    leader.Offer(new Proposed(new PendingProposal(Proposal.Of(EntryKind.NoOp, []), ProposalAcks.None)));
                }

                return Leader?.Core.CommitIndex is { } commit && commit >= wanted && holders.All(node => node.Record.LastIndex == commit);
            },
            "the entries of the recovery drill are committed");
        return holders[0].Record.LastIndex;
    }
}
