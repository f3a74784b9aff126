using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// Decides the condition on a key that is in other partitions than the message's. A read returns the newest of those messages, but only
/// the log has their order, and applying must not read the log. The leader therefore evaluates the condition, and adds a hash of the
/// positions that it saw to the entry. The condition holds if the key still has these positions when the entry is applied.
/// </summary>
internal static class KeyWitness
{
    /// <summary>Matches no positions: the leader found a conflict, or the key in no other partition.</summary>
    public const ulong None = 0;

    public static ulong Of(IEnumerable<KeyPlace> latest) =>
        latest.Aggregate(0UL, (hash, each) => RollingHash.Mix(RollingHash.Mix(hash, (ulong)each.Partition), (ulong)each.Offset)) | 1;
}
