using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Wiber.Client.Api;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Deleting two million delayed messages or 100,000 groups takes far longer than a call.</summary>
    private static readonly TimeSpan ReleaseTime = TimeSpan.FromMinutes(10);

    internal Task<UsageReport> GetUsageAsync(CancellationToken cancellationToken) =>
        SendForUsageAsync(Get("/v1/quotas", TimeSpan.Zero), cancellationToken);

    /// <summary>Sets and removes quotas, and transfers topics to their owner.</summary>
    internal Task<UsageReport> SetQuotasAsync(
        string owner, (string Resource, long? Max)[] quotas, string[] removed, string[] topics, CancellationToken cancellationToken)
    {
        var changes = new JsonObject();
        Array.ForEach(removed, resource => changes[resource] = null);
        foreach ((string resource, long? max) in quotas.Where(each => each.Max is not null))
        {
            changes[resource] = changes.ContainsKey(resource)
                ? throw new WiberApiException("invalid_argument", null, $"cannot both set and remove the quota {resource}")
                : max;
        }

        var body = new JsonObject { ["quotas"] = changes, ["topics"] = ToJsonArray(topics) };
        return changes.Count + topics.Length == 0
            ? throw new WiberApiException("invalid_argument", null, "specify a quota to set or remove, or a topic to transfer")
            : SendForUsageAsync(ChangeQuota(HttpMethod.Patch, owner, "", body), cancellationToken);
    }

    internal Task<UsageReport> ReleaseUsageAsync(string owner, string[] resources, CancellationToken cancellationToken)
    {
        ApiRequest request = ChangeQuota(HttpMethod.Post, owner, "/release", new JsonObject { ["resources"] = ToJsonArray(resources) });
        return SendForUsageAsync(request with { Timeout = ReleaseTime, AttemptTimeout = ReleaseTime }, cancellationToken);
    }

    private static JsonArray ToJsonArray(string[] texts) => new(Array.ConvertAll(texts, text => (JsonNode?)text));

    private ApiRequest ChangeQuota(HttpMethod method, string owner, string action, JsonObject body) =>
        Change(method, $"/v1/quotas/{PathSegment(owner, "token")}{action}", Encoding.UTF8.GetBytes(body.ToJsonString()));

    private async Task<UsageReport> SendForUsageAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        try
        {
            using var document = JsonDocument.Parse(await SendToAllAsync(request, cancellationToken).ConfigureAwait(false));
            return new UsageReport(
                document.RootElement.GetProperty("usage").Deserialize(WiberJsonContext.Default.IReadOnlyListLimitUsage)!,
                document.RootElement.GetProperty("unconfirmed").Deserialize(WiberJsonContext.Default.IReadOnlyListUnconfirmedNode)!);
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException)
        {
            throw NotOfThisApi(error);
        }
    }
}

/// <summary>The response of the routes under <c>/v1/quotas</c>.</summary>
internal sealed class UsageReport(IReadOnlyList<LimitUsage> usage, IReadOnlyList<UnconfirmedNode> unconfirmed)
{
    public IReadOnlyList<LimitUsage> Usage => usage;

    public IReadOnlyList<UnconfirmedNode> Unconfirmed => unconfirmed;

    /// <summary>Describes the most that a release would remove, for a confirmation prompt.</summary>
    public string Describe(string owner, string[] resources) => string.Join(", ", resources.Select(resource =>
    {
        LimitUsage? row = usage.FirstOrDefault(each => each.Owner == owner && each.Resource == resource);
        return $"{row?.Used ?? 0} {(row?.Used == 1 ? resource.TrimEnd('s') : resource)}" + (row?.Names is { Count: > 0 } names
            ? $" with all messages ({string.Join(' ', names.Take(20))}{(names.Count > 20 ? " ..." : "")})"
            : "");
    }));
}
