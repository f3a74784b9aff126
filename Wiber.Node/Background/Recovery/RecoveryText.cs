using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;
using static Wiber.Node.Background.Recovery.RecoveryAction;

namespace Wiber.Node.Background.Recovery;

/// <summary>Words each wait: the data at stake, the event that ends it, and the way out if that event never comes.</summary>
internal static class RecoveryText
{
    public static readonly Wait Unreadable = new(
        "its disk returns I/O errors, and it keeps reading the data again. Check the disk. If the errors persist on all nodes, "
        + Salvage);

    private const string Salvage = "stop the cluster, run `wiber backup FILE --salvage --offline --node ID`, and restore that backup";

    /// <summary>A node that cannot lead may still have the state. A salvage of any other node would fail.</summary>
    public static Wait NoState(Survey survey) => new(
        "it has lost its state store and its checkpoint, and no voter can supply the state, so all topics, groups and offsets are at "
        + "stake. Put a voter's own broker.db or checkpoint back into its folder, never another node's. "
        + (survey.Peers.Where(each => !each.Is(PeerTraits.AwaitsState) && each.End.Index > LogIndex.Zero)
            .OrderByDescending(each => each.End.Index).Select(each => each.Id.Value).ToArray() is { Length: > 0 } sources
            ? $"Otherwise salvage {string.Join(" or ", sources)}, which may still have the state: {Salvage}"
            : "Otherwise restore a backup. Without one, stop the cluster, and move all data folders away to start an empty one"));

    public static Wait NoCopy(Survey survey, LogGap gap, LogIndex? loss) => new(
        (gap.Through > gap.After.Index.Next ? $"log entries {gap.After.Index.Next} to {gap.Through} are" : $"log entry {gap.Through} is")
        + " corrupt, and no reachable node has an intact copy, so acknowledged messages are at stake. "
        + WayOut(survey, loss is { } after ? Accept(survey.Self.Id, after) : Salvage),
        loss);

    public static Wait NoStart(Survey survey) => new(
        $"the start of its log is corrupt or missing, and no reachable node can supply it. {WayOut(survey, Salvage)}");

    public static Wait UncertainEnd(Survey survey, LogIndex last) => new(
        $"it has lost a write after log entry {last} that it may have acknowledged, and votes for no node that may lack it. "
        + WayOut(survey, Accept(survey.Self.Id, last)),
        last);

    public static Wait LongerLog(Survey survey, LogIndex last) => new(
        $"it has lost a write after log entry {last} that it may have acknowledged, and votes for no node with a shorter log than "
        + $"{survey.Longest.Id}. Start the other nodes, and end their waits");

    public static Wait NoMajority(Survey survey) => new(
        "its data is corrupt, but may include the last copy of acknowledged messages; it will rebuild when a majority without it "
        + $"has a leader, free space and all data, and may repair itself once all members respond. {WayOut(survey, Salvage)}");

    public static Wait NoSpace(NodeId self, long bytes) => new(
        $"its data is corrupt, and a second copy would take the disk space that producers need. Free {(bytes >> 20) + 1} MiB. "
        + $"The other nodes have all data, so you can also run `wiber node accept-loss {self} --after 0`, and then delete the "
        + "node's subfolder `corrupt`",
        LogIndex.Zero);

    public static Wait Conflict(NodeId self, LogIndex agreed) => new(
        $"it has acknowledged messages after log entry {agreed} that the leader lacks, probably because another node was reverted "
        + $"to an older copy. Both histories are kept. Save this one: stop {self}, run `wiber backup FILE --offline --node {self}`, "
        + $"and start it again. To continue with the leader's history, {Accept(self, agreed)}",
        agreed);

    private static string Accept(NodeId self, LogIndex after) => $"run `wiber node accept-loss {self} --after {after}`";

    private static string WayOut(Survey survey, string command) => string.Join(", ", survey.Missing) is { Length: > 0 } missing
        ? $"It is waiting for {missing}. If that data is gone for good, {command}"
        : $"If no intact copy can be brought back, {command}";
}
