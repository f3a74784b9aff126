namespace Wiber.Client.Publishing;

/// <summary>Directs one publish to a queue instead of a topic, so that the node checks the declaration.</summary>
internal sealed class QueueRoute(string pathAndQuery, bool hasParent)
{
    /// <summary>Only JSON can carry children.</summary>
    public bool HasParent => hasParent;

    public string PathOf(int? partition) => partition is null
        ? pathAndQuery
        : FormattableString.Invariant($"{pathAndQuery}{(hasParent ? '&' : '?')}partition={partition}");
}
