namespace Wiber.Client.Transport.Policy;

/// <summary>A <c>GET /healthz</c> that the policy has ordered. The driver sends it, and then calls <see cref="End"/>.</summary>
internal sealed class Probe(NodeLink link, ApiRequest request, long start)
{
    public static readonly ApiRequest HealthCheck = ApiRequest.Get("/healthz", Timing.RecentMs);

    /// <summary>A follower asks its leader for the report, so this request cannot serve as a health check.</summary>
    public static readonly ApiRequest ProgressReport = HealthCheck with
    {
        Headers = new Dictionary<string, string> { [WiberHeaders.Progress] = "true" },
    };

    /// <summary>The connection is closed, because a node disables its POST fast path on one that has carried a GET.</summary>
    public static readonly ApiRequest Verification = ApiRequest.Get("/healthz", Timing.VerificationTimeoutMs) with
    {
        IsVerification = true,
        Headers = new Dictionary<string, string> { ["Connection"] = "close" },
    };

    public Uri Node => link.Address;

    public ApiRequest Request => request;

    public long Start => start;

    public bool HasEnded { get; private set; }

    /// <summary>The cluster that has responded, or null.</summary>
    public string? ClusterId { get; private set; }

    /// <param name="origin">The headers of the response, or null if there was none.</param>
    public void End(ResponseOrigin? origin)
    {
        (HasEnded, ClusterId) = (true, origin?.ClusterId);
        link.NoteProbe(this, origin);
    }
}
