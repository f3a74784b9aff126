using Wiber.Client.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>A request as <see cref="AdmissionControl"/> sees it, whichever protocol it arrived by.</summary>
/// <param name="Caller">The sender of the request.</param>
/// <param name="Action">What the request does.</param>
/// <param name="Resource">The name of the topic or group, or null if the request does not name one.</param>
internal readonly record struct Operation(Caller Caller, ClientAction Action, string? Resource = null);

/// <summary>What a request does. Each protocol has a table that maps its requests to these.</summary>
internal enum ClientAction
{
    /// <summary>The request is missing from its protocol's table. It is denied, even where tokens are off.</summary>
    None,

    /// <summary>Needs no token: health probes, version negotiation, logging in.</summary>
    Handshake,

    /// <summary>Reads the state of the nodes, or lists topics or groups.</summary>
    DescribeCluster,

    /// <summary>Reads the messages, offsets or settings of a topic.</summary>
    ReadTopic,

    /// <summary>Reads the members or offsets of a group.</summary>
    DescribeGroup,

    Publish,

    /// <summary>Creates a topic with default settings, as publishing to it would.</summary>
    AutoCreateTopic,

    /// <summary>Takes part in a group: joins, sends heartbeats, commits, leaves.</summary>
    Consume,

    /// <summary>Creates a topic with the caller's settings.</summary>
    CreateTopic,

    /// <summary>Alters or deletes a topic, or deletes its messages.</summary>
    ManageTopic,

    /// <summary>Resets or deletes a group or its offsets.</summary>
    ManageGroup,

    /// <summary>
    /// Changes members, leadership, clocks or settings, reclaims space, or reads a backup or the list of clients.
    /// </summary>
    ManageCluster,
}

/// <summary>What <see cref="Operation.Resource"/> names.</summary>
internal enum ResourceKind
{
    Cluster,
    Topic,
    Group,
}

/// <summary>The rule for each <see cref="ClientAction"/>.</summary>
internal static class ActionRules
{
    /// <summary>The weakest role that may perform an action, or null if no role may.</summary>
    /// <param name="action">The action.</param>
    /// <param name="autoCreate">The setting <c>auto_create</c>.</param>
    public static ApiRole? RoleOf(ClientAction action, bool autoCreate) => action switch
    {
        ClientAction.DescribeCluster or ClientAction.ReadTopic or ClientAction.DescribeGroup => ApiRole.Read,
        ClientAction.Publish or ClientAction.Consume => ApiRole.Write,
        ClientAction.AutoCreateTopic => autoCreate ? ApiRole.Write : ApiRole.Admin,
        ClientAction.CreateTopic or ClientAction.ManageTopic or ClientAction.ManageGroup or ClientAction.ManageCluster => ApiRole.Admin,
        _ => null,
    };

    public static ResourceKind KindOf(ClientAction action) => action switch
    {
        ClientAction.ReadTopic or ClientAction.Publish or ClientAction.AutoCreateTopic or ClientAction.CreateTopic
            or ClientAction.ManageTopic => ResourceKind.Topic,
        ClientAction.DescribeGroup or ClientAction.Consume or ClientAction.ManageGroup => ResourceKind.Group,
        _ => ResourceKind.Cluster,
    };
}

/// <summary>The sender of a request. The default value is a client without a token.</summary>
internal readonly record struct Caller
{
    /// <summary>The cluster itself: the group coordinator, or a peer that the peer port has authenticated. It needs no token.</summary>
    public static Caller Cluster => new() { IsCluster = true };

    /// <summary>What the client's token allows; null without a token.</summary>
    public Grant? Grant { get; init; }

    /// <summary>The HTTP request, for redirects and the audit log; null for other protocols.</summary>
    public HttpRequest? Request { get; init; }

    /// <summary>How a client of this protocol sends a token, for the error message; null for HTTP.</summary>
    public string? HowToAuthenticate { get; init; }

    public bool IsCluster { get; private init; }

    /// <summary>Whether its messages may use half of the disk reserve, as dead letters do.</summary>
    public bool MayUseReserve { get; init; }

    /// <summary>The sender of an HTTP request that has passed the access gate.</summary>
    public static Caller Of(HttpRequest request) => new() { Grant = request.HttpContext.Features.Get<Grant>(), Request = request };
}
