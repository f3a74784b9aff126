namespace Wiber.Protocol.Transport;

/// <summary>The headers that identify a cluster and route a request; see docs/reference/messages.md.</summary>
internal static class RouteHeaders
{
    /// <summary>The log index that confirms a linearizable read. A node that has applied it serves the read's later pages without the leader.</summary>
    public const string ReadIndex = "Wiber-Read-Index";

    /// <summary>Makes a linearizable page end at the stable offset, instead of waiting for open transactions.</summary>
    public const string ReadStable = "Wiber-Read-Stable";

    /// <summary>The cluster that a request is meant for, or that a response comes from.</summary>
    public const string ClusterId = "Wiber-Cluster-Id";

    /// <summary>The member that is to handle a request, or that has handled it.</summary>
    public const string Node = "Wiber-Node";

    /// <summary>The log index of the membership, and each member as <c>ID=URL</c>, separated by spaces.</summary>
    public const string Members = "Wiber-Members";

    /// <summary>The node that has forwarded a request.</summary>
    public const string ForwardedBy = "Wiber-Forwarded-By";

    /// <summary>Marks a request that did not reach the member: <c>down</c> if it is not running, otherwise <c>unknown</c>.</summary>
    public const string Unreachable = "Wiber-Unreachable";

    /// <summary>The value of <see cref="ClusterId"/> until the sender knows the id.</summary>
    public const string UnknownId = "unknown";

    /// <summary>The value of <see cref="Node"/> that requests forwarding to the leader.</summary>
    public const string AnyNode = "*";
}
