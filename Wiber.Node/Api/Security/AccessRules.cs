using System.Collections.Frozen;

namespace Wiber.Node.Api.Security;

/// <summary>The action of each HTTP endpoint. An endpoint that is missing here is denied.</summary>
internal static class AccessRules
{
    private static readonly Dictionary<ClientAction, string[]> EndpointsByAction = new()
    {
        [ClientAction.Handshake] =
        [
            "GET /healthz",
            "GET /readyz",
        ],
        [ClientAction.DescribeCluster] =
        [
            "GET /metrics",
            "GET /openapi.json",
            "GET /v1/topics",
            "GET /v1/groups",
            "GET /v1/transactions",
            "GET /v1/schedules",
            "GET /v1/jobs",
            "GET /v1/jobs/causes",
            "GET /v1/jobs/search",
            "GET /v1/queue-history",
            "GET /v1/ordering",
            "GET /v1/nodes",
            "GET /v1/status",
            "GET /v1/token",
            "GET /v1/quotas",
            "GET /v1/time",
            "GET /v1/time/stats",
            "GET /v1/peer-messages",
            "GET /v1/raft-events",
            "GET /v1/certificate",
            "GET /v1/isolation",
            "GET /status",
            "GET /heartbeat",
            "GET /time",
            "GET /clock",
            "GET /time/stats",
            "GET /ordering/status",
            "POST /time/correct",
            "POST /request_vote",
            "POST /append_entries",
        ],
        [ClientAction.DescribeTopic] =
        [
            "GET /v1/topics/{topic}",
        ],
        [ClientAction.ReadFiltered] =
        [
            "GET /v1/topics/{topic}/messages",
            "GET /v1/topics/{topic}/stream",
            "POST /v1/wait",
        ],
        [ClientAction.ReadTopic] =
        [
            "GET /v1/topics/{topic}/batches",
            "GET /messages",
            "POST /sync",
        ],
        [ClientAction.DescribeGroup] =
        [
            "GET /v1/groups/{group}",
            "GET /v1/groups/{group}/jobs",
            "GET /v1/queues/{group}",
            "GET /v1/groups/{group}/jobs/lines",
            "POST /v1/groups/{group}/jobs/status",
        ],
        [ClientAction.Publish] =
        [
            "POST /v1/topics/{topic}/messages",
            "POST /v1/batches",
            "POST /v1/queues/{group}/jobs",
            "GET /v1/publish",
            "PUT /v1/schedules/{schedule}",
            "DELETE /v1/schedules/{schedule}",
            "POST /v1/schedules/{schedule}/pause",
            "POST /v1/schedules/{schedule}/resume",
            "POST /v1/schedules/{schedule}/run",
            "POST /send",
            "POST /replicate",
        ],
        [ClientAction.AutoCreateTopic] =
        [
            // With settings in the body, the endpoint submits CreateTopic as well.
            "POST /v1/topics",
        ],
        [ClientAction.Transact] =
        [
            "POST /v1/transactions/{id}/init",
            "POST /v1/transactions/{id}/commit",
            "DELETE /v1/transactions/{number}",
        ],
        [ClientAction.Consume] =
        [
            "PUT /v1/groups/{group}/members/{member}",
            "POST /v1/groups/{group}/members/{member}/heartbeat",
            "POST /v1/groups/{group}/members/{member}/leases",
            "DELETE /v1/groups/{group}/members/{member}",
            "POST /v1/groups/{group}/commits",
            "POST /v1/groups/{group}/attempts",
            "POST /v1/groups/{group}/jobs/cancel",
            "POST /v1/groups/{group}/jobs/retry",
        ],
        [ClientAction.ConfigureTopic] =
        [
            "PATCH /v1/topics/{topic}",
        ],
        [ClientAction.ManageTopic] =
        [
            "DELETE /v1/topics/{topic}",
            "DELETE /v1/topics/{topic}/messages",
        ],
        [ClientAction.DeleteMessage] =
        [
            "DELETE /v1/topics/{topic}/messages/{offset}",
        ],
        [ClientAction.ManageGroup] =
        [
            "DELETE /v1/groups/{group}",
            "POST /v1/groups/{group}/reset",
            "POST /v1/groups/{group}/pause",
            "POST /v1/groups/{group}/resume",
            "POST /v1/groups/{group}/limit",
            "PUT /v1/queues/{group}",
            "PATCH /v1/queues/{group}",
        ],
        [ClientAction.ManageCluster] =
        [
            "POST /v1/ordering/force",
            "POST /v1/bootstrap",
            "POST /v1/nodes",
            "DELETE /v1/nodes/{id}",
            "POST /v1/nodes/{id}/stop",
            "POST /v1/nodes/{id}/restart",
            "GET /v1/nodes/{id}/log",
            "POST /v1/leader",
            "POST /v1/reclaim",
            "POST /v1/time/sync",
            "POST /v1/time/rewind",
            "POST /v1/reload",
            "GET /v1/backup",
            "PUT /v1/backup/schedule",
            // It names who has tokens, and where they are.
            "GET /v1/clients",
            "GET /v1/tokens",
            "POST /v1/tokens",
            "DELETE /v1/tokens/{name}",
            "POST /v1/tokens/{name}/rotate",
            "PATCH /v1/quotas/{name}",
            "POST /v1/quotas/{name}/release",
            "PUT /v1/certificate",
            "PUT /v1/isolation",
            "DELETE /v1/isolation",
            "PUT /v1/slowdown",
            "PUT /v1/skew",
            "GET /v1/faults",
            "POST /v1/faults",
            "DELETE /v1/faults",
            "POST /v1/faults/{id}/release",
            "POST /time/sync",
            "POST /time/reset",
            "POST /ordering/force_delivery",
        ],
    };

    private static readonly FrozenDictionary<string, ClientAction> Actions = EndpointsByAction
        .SelectMany(row => row.Value.Select(endpoint => KeyValuePair.Create(endpoint, row.Key)))
        .ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Every endpoint that has a rule: methods and path templates.</summary>
    public static IEnumerable<string> Endpoints => Actions.Keys;

    /// <param name="endpoint">The endpoint that the request goes to; null if there is none.</param>
    public static ClientAction ActionOf(Endpoint? endpoint)
    {
        if (endpoint is not RouteEndpoint route)
        {
            // The response is 404 or 405, which any token may see.
            return ClientAction.DescribeCluster;
        }

        // HEAD comes second, after GET. A browser sends OPTIONS before it sends a token.
        string method = route.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods is [var first, ..] ? first : "";
        return method == HttpMethods.Options
            ? ClientAction.Handshake
            : Actions.GetValueOrDefault($"{method} {route.RoutePattern.RawText}", ClientAction.None);
    }
}
