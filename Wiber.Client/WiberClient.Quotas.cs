using System.Text.Json;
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
        var changes = new Dictionary<string, long?>();
        Array.ForEach(removed, resource => changes[resource] = null);
        foreach ((string resource, long? max) in quotas.Where(each => each.Max is not null))
        {
            changes[resource] = changes.ContainsKey(resource)
                ? throw new WiberApiException("invalid_argument", null, $"cannot both set and remove the quota {resource}")
                : max;
        }

        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new QuotaChange(changes, topics), InternalJsonContext.Default.QuotaChange);
        return changes.Count + topics.Length == 0
            ? throw new WiberApiException("invalid_argument", null, "specify a quota to set or remove, or a topic to transfer")
            : SendForUsageAsync(ChangeQuota(HttpMethod.Patch, owner, "", body), cancellationToken);
    }

    internal Task<UsageReport> ReleaseUsageAsync(string owner, string[] resources, CancellationToken cancellationToken)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new QuotaRelease(resources), InternalJsonContext.Default.QuotaRelease);
        ApiRequest request = ChangeQuota(HttpMethod.Post, owner, "/release", body);
        return SendForUsageAsync(request with { Timeout = ReleaseTime, AttemptTimeout = ReleaseTime }, cancellationToken);
    }

    private ApiRequest ChangeQuota(HttpMethod method, string owner, string action, byte[] body) =>
        Change(method, $"/v1/quotas/{PathSegment(owner, "token")}{action}", body);

    private async Task<UsageReport> SendForUsageAsync(ApiRequest request, CancellationToken cancellationToken) =>
        Read(await SendToAllAsync(request, cancellationToken).ConfigureAwait(false), UsageJsonContext.Default.UsageReport);
}
