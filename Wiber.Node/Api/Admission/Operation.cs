using Wiber.Client.Security;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>A request as <see cref="AdmissionControl"/> sees it, whichever protocol it arrived by.</summary>
/// <param name="Caller">The sender of the request.</param>
/// <param name="Action">What the request does.</param>
/// <param name="Resource">
/// The name of the topic, group or transactional id. With null, the right on any one resource suffices, and the names are checked
/// when they are known.
/// </param>
internal readonly record struct Operation(Caller Caller, ClientAction Action, string? Resource = null);

/// <summary>The rule for each <see cref="ClientAction"/>.</summary>
internal static class ActionRules
{
    /// <summary>The weakest role that may perform an action, or null if no role may.</summary>
    /// <param name="action">The action.</param>
    /// <param name="autoCreate">The setting <c>auto_create</c>.</param>
    public static ApiRole? RoleOf(ClientAction action, bool autoCreate) => action switch
    {
        ClientAction.None or ClientAction.Handshake => null,
        ClientAction.DescribeCluster or ClientAction.DescribeTopic or ClientAction.DescribeSettings or ClientAction.DescribeGroup
            or ClientAction.DescribeTransaction => ApiRole.Monitor,
        ClientAction.ReadTopic or ClientAction.ReadFiltered => ApiRole.Read,
        ClientAction.Publish or ClientAction.Consume or ClientAction.Transact => ApiRole.Write,
        ClientAction.AutoCreateTopic when autoCreate => ApiRole.Write,
        _ => ApiRole.Admin,
    };

    /// <summary>The operation that a token's rules must allow, or null if rules do not apply to the action.</summary>
    public static AccessOperation? OperationOf(ClientAction action) => action switch
    {
        ClientAction.DescribeTopic or ClientAction.DescribeGroup or ClientAction.DescribeTransaction
            or ClientAction.DescribeRules => AccessOperation.Describe,
        ClientAction.DescribeSettings => AccessOperation.DescribeConfigs,
        ClientAction.ReadTopic or ClientAction.ReadFiltered or ClientAction.Consume => AccessOperation.Read,
        ClientAction.Publish or ClientAction.Transact => AccessOperation.Write,
        ClientAction.AutoCreateTopic or ClientAction.CreateTopic => AccessOperation.Create,
        ClientAction.ConfigureTopic => AccessOperation.AlterConfigs,
        ClientAction.GrowTopic or ClientAction.ManageCluster => AccessOperation.Alter,
        ClientAction.ManageTopic or ClientAction.DeleteMessage or ClientAction.ManageGroup => AccessOperation.Delete,
        _ => null,
    };

    public static ResourceKind KindOf(ClientAction action) => action switch
    {
        ClientAction.DescribeTopic or ClientAction.DescribeSettings or ClientAction.ReadTopic or ClientAction.ReadFiltered
            or ClientAction.Publish or ClientAction.AutoCreateTopic or ClientAction.CreateTopic or ClientAction.ConfigureTopic
            or ClientAction.GrowTopic or ClientAction.ManageTopic or ClientAction.DeleteMessage => ResourceKind.Topic,
        ClientAction.DescribeGroup or ClientAction.Consume or ClientAction.ManageGroup => ResourceKind.Group,
        ClientAction.DescribeTransaction or ClientAction.Transact => ResourceKind.TransactionalId,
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

    /// <summary>The producer that has already waited for the publish rate. If null, a batch that exceeds the rate is rejected.</summary>
    public RateKey? ThrottledAs { get; init; }

    /// <summary>Whether the node wrote the dead-letter headers of its messages.</summary>
    public bool StoresDeadLetter { get; init; }

    /// <summary>Whether its messages are records of jobs that the node has already fitted to the quota of stored bytes.</summary>
    public bool StoresRecords { get; init; }

    /// <summary>A value of <see cref="PublishHint"/>, or null.</summary>
    public string? Hint { get; init; }

    /// <summary>The sender of an HTTP request that has passed the access gate.</summary>
    public static Caller Of(HttpRequest request) => new() { Grant = request.HttpContext.Features.Get<Grant>(), Request = request };

    /// <summary>
    /// Whether the token's rules allow an action on a resource. Use it only after the request was admitted: a caller without a
    /// token is then of a cluster without tokens, and may do everything.
    /// </summary>
    public bool May(ClientAction action, string? resource) =>
        Grant is null || Authorization.Allows(Grant.Rights, action, resource);

    /// <summary>Like <see cref="May"/>, for a resource that an admitted request names in its body.</summary>
    /// <exception cref="ProblemException">The action is not allowed.</exception>
    public void Require(ClientAction action, string resource)
    {
        if (Grant is { } grant && !Authorization.Admits(grant.Rights, action, resource, autoCreate: false))
        {
            throw Deny(action, resource, AccessProblems.Denied(grant, action, resource, autoCreate: false));
        }
    }

    /// <summary>Has the admission step log a denial within an HTTP request, and returns the exception to throw.</summary>
    public ProblemException Deny(ClientAction action, string resource, Problem problem) => new(
        Request?.HttpContext.Features.Get<AdmissionControl>()?.Deny(new Operation(this, action, resource), problem) ?? problem);
}
