using Wiber.Client.Security;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>Runs a client's calls, and owns its connections.</summary>
internal sealed partial class RequestSender : IDisposable
{
    private const string UnconfirmedKey = "Wiber.Unconfirmed";

    private static readonly ApiRequest Members = ApiRequest.Get("/v1/nodes", Timing.DiscoveryWaitMs);

    private readonly WiberClientOptions _options;
    private readonly ClientToken _token;
    private readonly AttemptReport _report;
    private readonly HttpMessageInvoker _pool;

    /// <summary>An upgrade must not take the idle connection that the next request would use.</summary>
    private readonly HttpMessageInvoker _upgrades;

    /// <summary>The sender whose connections this one uses, which is usually itself.</summary>
    private readonly RequestSender _owner;
    private volatile bool _isDisposed;

    /// <param name="options">The client's options.</param>
    /// <param name="connections">How connections are opened.</param>
    /// <param name="links">The client's addresses; null if all calls are pinned, and go to their address as it is.</param>
    /// <param name="token">The API token; null for none.</param>
    public RequestSender(WiberClientOptions options, ConnectionOptions connections, LinkTable? links = null, ClientToken? token = null)
    {
        (_owner, _options, _token) = (this, options, token ?? new ClientToken(null));
        links ??= new LinkTable([]);
        links.HasTokens = HasToken;
        Policy = new PolicyDriver(new ClientPolicy(links, options, Random.Shared), options.Time, probe => _ = SendProbeAsync(probe));
        _report = new AttemptReport(options.Report, options.Time) { ReportThrottling = options.ReportThrottling };
        var connector = new Connector(Policy, connections, options.ConnectTimeout);
        _pool = new HttpMessageInvoker(options.Handler ?? connector.CreatePool(Timing.ConnectionLifetimeMs));
        _upgrades = new HttpMessageInvoker(options.Handler ?? connector.CreatePool(lifetimeMs: 0));
    }

    private RequestSender(RequestSender owner, ClientToken token)
    {
        (_owner, _options, _token, _report) = (owner, owner._options, token, owner._report);
        (Policy, _pool, _upgrades) = (owner.Policy, owner._pool, owner._upgrades);
        Policy.Run(policy => policy.Links.HasTokens |= HasToken);
    }

    public PolicyDriver Policy { get; }

    public bool HasToken => !string.IsNullOrEmpty(_token.Value);

    public bool HasInheritedToken => _token.IsInherited;

    /// <summary>Whether a node may have acted on the call that was canceled.</summary>
    public static bool IsUnconfirmed(OperationCanceledException canceled) => canceled.Data.Contains(UnconfirmedKey);

    /// <summary>Returns a sender with another token, which uses this one's connections until this one is disposed.</summary>
    public RequestSender WithToken(string? token) => new(_owner, new ClientToken(token));

    /// <summary>Like <see cref="ExchangeAsync"/>, but returns only the response body.</summary>
    public async Task<byte[]> SendAsync(ApiRequest request, CancellationToken cancellationToken) =>
        (await ExchangeAsync(request, cancellationToken).ConfigureAwait(false)).Answer;

    /// <summary>Sends a request with failover, and returns the attempt that has succeeded.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or has timed out.</exception>
    /// <exception cref="OperationCanceledException">The caller has canceled. A write may be stored.</exception>
    public Task<Attempt> ExchangeAsync(ApiRequest request, CancellationToken cancellationToken) =>
        RunAsync(request, pinned: null, request.Limit is null ? SendHttpAsync : SendLimitedAsync, cancellationToken);

    /// <summary>Sends a request to one node. Failures are outcomes.</summary>
    /// <exception cref="OperationCanceledException">The caller has canceled.</exception>
    public Task<Attempt> TryAsync(ApiRequest request, Uri node, CancellationToken cancellationToken) =>
        RunAsync(request, node, SendHttpAsync, cancellationToken);

    /// <summary>Sends a request that no caller waits for. Returns null if the client was disposed, or the response is too large.</summary>
    public async Task<Attempt?> TryInBackgroundAsync(ApiRequest request, Uri node)
    {
        try
        {
            return await TryAsync(request, node, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception error) when (error is ObjectDisposedException or WiberApiException)
        {
            return null;
        }
    }

    public void Dispose()
    {
        if (_owner == this)
        {
            _isDisposed = true;
            _pool.Dispose();
            _upgrades.Dispose();
        }
    }

    private Attempt Reword(Attempt attempt)
    {
        if (attempt.Error is not { Status: >= 400 } error)
        {
            return attempt;
        }

        string detail = error.Status < 500 ? LibraryRemedies.For(_options, error.Detail) : LibraryRemedies.ForRead(_options, error.Detail);
        return detail == error.Detail ? attempt : attempt with { Error = new WiberApiException(error.Code, error.Status, detail) };
    }

    /// <summary>The client's one retry loop.</summary>
    private async Task<Attempt> RunAsync(
        ApiRequest request, Uri? pinned, Func<Call, CancellationToken, Task<Attempt>> send, CancellationToken cancellationToken)
    {
        Call call = Policy.Run(policy => new Call(policy, request, pinned));
        bool isUnconfirmed = false;
        try
        {
            for (Attempt? first = request.First?.Attempt; ; first = null)
            {
                ObjectDisposedException.ThrowIf(_owner._isDisposed, typeof(WiberClient));
                await DiscoverAsync(call, cancellationToken).ConfigureAwait(false);
                (Uri node, string? token) = (call.Node, _token.Value);
                ClientTelemetry.NoteServer(node);
                Attempt attempt = Reword(first ?? await send(call, cancellationToken).ConfigureAwait(false));
                isUnconfirmed |= attempt.Outcome == AttemptOutcome.Unknown;
                if (attempt.Outcome != AttemptOutcome.Answered)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                }

                CallStep step = await DecideAsync(call, attempt, token, cancellationToken).ConfigureAwait(false);
                if (pinned is null)
                {
                    // A client that could neither report its wait nor has asked for one would hang silently.
                    _token.Note(attempt, mayWait: _options is not { Report: null, ReportThrottling: null, WaitsForCluster: false });
                    _report.Note(node, attempt, step, next: call.Node);
                }

                // Callers retry at once, and each rejection of a secret costs a connection and an audit record.
                long delayMs = step.Error is { AwaitsSecret: true } ? Timing.RepeatMsMin : step.DelayMs;
                if (delayMs > 0)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(delayMs), Policy.Time, cancellationToken).ConfigureAwait(false);
                }

                if (step is not { Result: null, Error: null })
                {
                    return step.Result ?? throw step.Error!;
                }
            }
        }
        catch (OperationCanceledException error) when (isUnconfirmed)
        {
            error.Data[UnconfirmedKey] = true;
            throw;
        }
    }

    private async ValueTask DiscoverAsync(Call call, CancellationToken cancellationToken)
    {
        if (Policy.Run(policy => policy.Links.NeedsMembers(call.Node) ? policy.Links.Seeds : null) is [_, ..] seeds)
        {
            Task discovery = Task.WhenAll(seeds.Select(seed => TryInBackgroundAsync(Members, seed)));
            await discovery.WaitAtMost(Policy.Run(_ => call.Budget?.LeftMs) ?? Timing.Forever, Policy.Time, cancellationToken);
        }
    }

    private async ValueTask<CallStep> DecideAsync(Call call, Attempt attempt, string? sentToken, CancellationToken cancellationToken)
    {
        // A node closes the connections of a revoked token, possibly before the client has read the rejection.
        bool hasNewToken = attempt.Error is { Code: WiberErrorCodes.Unauthorized } or { Status: null } && _token.TryRenew(sentToken);
        Policy.Run(_ => call.NoteAttempt(attempt, hasNewToken));
        CallStep? step = null;
        await Policy.WaitAsync(_ => (step = call.Decide()) is not null, cancellationToken).ConfigureAwait(false);
        return step!;
    }

    private Task<Attempt> SendHttpAsync(Call call, CancellationToken cancellationToken) =>
        new HttpAttempt(Policy, call, _options.Kafka).SendAsync(call.Request.IsUpgrade ? _upgrades : _pool, _token.Header, cancellationToken);

    private async Task<Attempt> SendLimitedAsync(Call call, CancellationToken cancellationToken)
    {
        SemaphoreSlim limit = call.Request.Limit!;
        try
        {
            await Policy.WaitInQueueAsync(call.Budget!, token => limit.WaitAsync(Timeout.Infinite, token), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException error)
        {
            const string Detail = "the request was not sent because this client has too many requests in flight; retry with less concurrency";
            return new Attempt(AttemptOutcome.NotDone) { Error = new WiberApiException(WiberErrorCodes.Overloaded, null, Detail, error) };
        }

        try
        {
            return await SendHttpAsync(call, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            limit.Release();
        }
    }

    private async Task SendProbeAsync(Probe probe)
    {
        Attempt? attempt = await TryInBackgroundAsync(probe.Request, probe.Node).ConfigureAwait(false);
        Policy.Run(_ => probe.End(attempt?.Origin));
    }
}
