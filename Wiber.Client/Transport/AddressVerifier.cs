using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>Finds out, without a token, which cluster and node respond at an address. The responses update the routes.</summary>
/// <param name="routes">The routes.</param>
/// <param name="time">The clock.</param>
/// <param name="send">Sends a request to exactly this address, without a token.</param>
internal sealed class AddressVerifier(ClusterRoutes routes, TimeProvider time, Func<ApiRequest, Uri, Task<Attempt>> send)
{
    /// <summary>The connection is closed, because a node disables its POST fast path on one that has carried another request.</summary>
    private static readonly ApiRequest Request = new()
    {
        Method = HttpMethod.Get,
        PathAndQuery = "/healthz",
        Timeout = Timing.VerificationTimeout,
        AttemptTimeout = Timing.VerificationTimeout,
        Headers = new Dictionary<string, string> { ["Connection"] = "close" },
    };

    private readonly Dictionary<Uri, Check> _checks = [];

    /// <summary>Checks the unverified addresses in the background, at growing intervals.</summary>
    /// <param name="isUrgent">Whether to use the shortest interval, because a request has failed.</param>
    public void Start(bool isUrgent)
    {
        foreach (Uri address in routes.ListUnverified())
        {
            Begin(address, isUrgent ? Timing.VerificationIntervalMsMin : Timing.VerificationIntervalMsMax);
        }
    }

    /// <summary>Waits for the last check of an address, until a limit after its start.</summary>
    public async Task WaitAsync(Uri address, int limitMs, CancellationToken cancellationToken)
    {
        Check? check;
        lock (_checks)
        {
            if (!_checks.TryGetValue(address, out check))
            {
                return;
            }
        }

        var left = TimeSpan.FromMilliseconds(Math.Max(check.Start + limitMs - time.NowMs(), 0));
        await ((Task)check.Result.WaitAsync(left, time, cancellationToken)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Handles a rejection by another cluster. A restored or recreated cluster has a new id. The client switches to it if it has the
    /// same name, responds at a seed, and the old cluster responds at no known address.
    /// </summary>
    /// <returns>Whether the client now belongs to the cluster that rejected the request.</returns>
    public async Task<bool> TryReplaceAsync(Route route, string? newId, CancellationToken cancellationToken)
    {
        if (route.ClusterId is not { } oldId || newId is null || !ClusterView.HaveSameName(oldId, newId) || !routes.Seeds.Contains(route.Address))
        {
            return false;
        }

        List<Task<Attempt?>> checks = routes.Id == oldId ? [.. routes.ListEntries().Select(entry => Begin(entry, 0))] : [];
        while (checks.Count > 0)
        {
            Task<Task<Attempt?>> first = Task.WhenAny(checks).WaitAsync(cancellationToken);
            await ((Task)first).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (first.IsCanceled || RouteHeaders.ReadClusterId((await first.Unwrap().ConfigureAwait(false))?.Headers) == oldId)
            {
                return false;
            }

            checks.Remove(await first.ConfigureAwait(false));
        }

        routes.Replace(oldId, newId);
        return routes.Id == newId;
    }

    private Task<Attempt?> Begin(Uri address, int ageMsMax)
    {
        long now = time.NowMs();
        lock (_checks)
        {
            if (!_checks.TryGetValue(address, out Check? check)
                || (check.Result.IsCompleted && now - check.Start >= Math.Min(check.IntervalMs, ageMsMax)))
            {
                int intervalMs = Math.Min(check?.IntervalMs * 2 ?? Timing.VerificationIntervalMsMin, Timing.VerificationIntervalMsMax);
                _checks[address] = check = new Check(Task.Run(() => SendAsync(address)), now, intervalMs);
            }

            return check.Result;
        }
    }

    private async Task<Attempt?> SendAsync(Uri address)
    {
        try
        {
            return await send(Request, address).ConfigureAwait(false);
        }
        catch (Exception error) when (error is ObjectDisposedException or WiberApiException)
        {
            // The client was disposed, or the response was too large to be a node's.
            return null;
        }
    }

    private sealed record Check(Task<Attempt?> Result, long Start, int IntervalMs);
}
