using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Takes disks, votes, state stores and archives from any number of members at once, without a <see cref="Members.LossBudget"/>. The
/// remaining copies decide whether the cluster must recover by itself, or must wait, report that, and keep them.
/// </summary>
internal sealed class LossDrill(World world, List<SimulatedNode> members, FaultInjector faults, ModelTopics topics)
{
    /// <summary>Covers the restarts, several elections, and the time after which a wait is reported.</summary>
    private const int WaitTicks = 1_500;

    private readonly List<SimulatedNode> _voters = members.FindAll(node => node.Core.Membership.IsVoter(node.Id));
    private readonly Dictionary<SimulatedNode, RemainingCopy> _copies = [];

    private IEnumerable<SimulatedNode> Keepers => members.Where(node => _copies[node].HasDisk);

    /// <summary>Returns true if the cluster must now recover, and false after it has waited correctly.</summary>
    public bool Run(IEnumerable<SimulatedNode> formerMembers)
    {
        members.ForEach(node => faults.Hold(node));
        ArchivedMessage[] archived = [.. ListArchived(members)];
        Inflict();
        HashSet<LogEnd> logged = [.. members.SelectMany(node => node.IntactEntries)];
        ArchivedMessage[] lost = [.. archived.Where(message => !logged.Contains(message.Entry)).Except(ListArchived(members, folder: ""))];
        members.ForEach(node => world.Events.After(world.Random.Next(1_000_000), () => faults.Release(node)));
        if (_voters.Intersect(Keepers).Count() < Quorum.Size(_voters.Count))
        {
            Wait("no majority of disks", () => !members.Exists(node => node is { IsUp: true, Core.Role: Role.Leader })
                && members.Except(Keepers).All(node => node.IsUp ? !node.IsHealthy : node.Wait is not null));
        }
        else if (!_copies.Values.Any(copy => copy.HasMembers) && !RecoversMembershipFrom(formerMembers))
        {
            Wait("no membership", () => Keepers.All(node => !node.IsUp && node.Wait is not null));
        }
        else if (!_copies.Values.Any(copy => copy.HasState))
        {
            Wait("no state", () => _voters.Intersect(Keepers).All(node => node.Wait is not null));
        }
        else if (lost.Length > 0)
        {
            Wait("no copy of a message", () => !lost.Any(IsLive) || Keepers.All(node => node.KnowsOfArchiveLoss || node.Wait is not null));
        }
        else
        {
            world.Tally.Add("loss drills that must recover");
            return true;
        }

        return false;
    }

    /// <summary>Independent choices would rarely hit all copies of one thing. Only empty disks everywhere are a new cluster.</summary>
    private void Inflict()
    {
        Losses[] kinds = world.Random.GetItems(Enum.GetValues<Losses>(), world.Random.Next(1, 5));
        SimulatedNode survivor = _voters[world.Random.Next(_voters.Count)];
        bool leavesStateToLearners = members.Count > _voters.Count && world.Random.Next(3) == 0;
        foreach (SimulatedNode node in members)
        {
            Losses loss = world.Random.GetItems(kinds, (world.Random.Next(7) + 2) / 3).Aggregate(Losses.None, (all, each) => all | each);
            loss |= leavesStateToLearners && _voters.Contains(node) ? Losses.StateAndCheckpoint : Losses.None;
            _copies[node] = node.Lose(node == survivor ? loss & ~Losses.Disk : loss);
        }
    }

    /// <summary>
    /// A removed node can supply the membership at the start of a member's log if its own log reaches that far. The member's log has
    /// the later changes. Members ask only the nodes in their cluster.toml, so waiting is correct too.
    /// </summary>
    private bool RecoversMembershipFrom(IEnumerable<SimulatedNode> formerMembers)
    {
        if (!formerMembers.Any(former => former.IsRunning && Keepers.Any(node => former.Record.LastIndex >= node.Record.Previous.Index)))
        {
            return false;
        }

        RunAndCheckCopies();
        return Keepers.Any(node => node.IsUp);
    }

    private bool IsLive(ArchivedMessage message) => message.IsLive(topics);

    private IEnumerable<ArchivedMessage> ListArchived(IEnumerable<SimulatedNode> nodes, string folder = StorageLayout.ArchiveFolder) =>
        nodes.SelectMany(node => node.ScanArchive(folder)).Where(IsLive);

    /// <summary>Every start and repair also checks that it keeps the log's entries, and that a rebuild has a complete majority.</summary>
    private void Wait(string reason, Func<bool> isReported)
    {
        world.Tally.Add($"loss drills that must wait: {reason}");
        RunAndCheckCopies();
        Check.That(isReported(), $"the cluster has {reason}, but does not wait and report that");
    }

    private void RunAndCheckCopies()
    {
        ArchivedMessage[] messages = [.. ListArchived(members)];
        LogIndex stored = members.Max(node => node.StoredIndex);
        world.RunTicks(WaitTicks);
        Check.That(members.Max(node => node.StoredIndex) >= stored, $"the waiting cluster gave up its newest state");
        Check.That(
            !messages.Except(ListArchived(members, folder: "")).Any(IsLive),
            $"the waiting cluster gave up the last copy of an archived message");
    }
}

/// <summary>What a node loses in a <see cref="LossDrill"/>.</summary>
[Flags]
internal enum Losses
{
    None = 0,
    Disk = 1,
    Identity = 2,
    Vote = 4,
    Members = 8,
    State = 16,
    StateAndCheckpoint = State | 32,
    Manifest = 64,
    ArchiveBlock = 128,
    ArchiveFiles = 256,
    Archive = Manifest | 512,
}

/// <summary>What a node's folder has after its <see cref="Losses"/>, apart from its archive files.</summary>
internal sealed record RemainingCopy(bool HasDisk, bool HasMembers, bool HasState);
