using Wiber.Client.Api;

namespace Wiber.Client.Publishing;

/// <summary>Directs one publish to a declared queue instead of a topic, so that the node checks the declaration.</summary>
internal sealed class QueueRoute(string pathAndQuery, bool hasParent)
{
    /// <summary>Only JSON can carry children.</summary>
    public bool HasParent => hasParent;

    /// <summary>The identity of the HTTP request, if one was needed.</summary>
    public PublishIdentity? Identity { get; private set; }

    /// <summary>Records the identity of the HTTP request, and returns its path.</summary>
    public string Use(PublishIdentity identity)
    {
        Identity = identity;
        return identity.Partition is { } partition
            ? FormattableString.Invariant($"{pathAndQuery}{(hasParent ? '&' : '?')}partition={partition}")
            : pathAndQuery;
    }
}
