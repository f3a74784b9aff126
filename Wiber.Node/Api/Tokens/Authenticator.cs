using System.Diagnostics;
using Wiber.Client.Security;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Model;
using Wiber.Node.Replica;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>Authenticates the clients of every protocol against the cluster's tokens and the node's token file.</summary>
/// <param name="store">Has the token file, and closes the connections of tokens that end.</param>
/// <param name="loader">Provides the cluster's tokens.</param>
/// <param name="stall">Signals that this node may lack new tokens.</param>
/// <param name="audit">Logs rejected logins.</param>
/// <param name="electionTimeoutMsMax">The longest election timeout.</param>
internal sealed class Authenticator(
    TokenStore store, TokenLoader loader, ReplicaStallWatch stall, AuditLog audit, int electionTimeoutMsMax) : IAsyncDisposable
{
    private const int RecoveryDelayMsMin = 2_000;

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WaitInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private volatile TokenState? _enforced;
    private Task _run = Task.CompletedTask;

    public TokenStore Store => store;

    public AuditLog Audit => audit;

    /// <summary>The cluster's tokens as this node enforces them.</summary>
    public TokenState State => loader.State;

    public void Start(Func<CancellationToken, Task> onLoaded, Action<Exception> onFatal) => _run = Task.Run(async () =>
    {
        try
        {
            var delay = TimeSpan.FromMilliseconds(Math.Max(RecoveryDelayMsMin, 2 * electionTimeoutMsMax));
            Task refreshing = RefreshAsync();
            await loader.RunAsync(delay, _stop.Token);
            await onLoaded(_stop.Token);
            await refreshing;
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node is stopping.
        }
        catch (Exception error) when (error is InvariantException or Storage.StorageException)
        {
            onFatal(error);
        }
    });

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    /// <summary>Enforces the current state, which closes the connections of revoked tokens.</summary>
    public void Refresh()
    {
        if (_enforced == loader.State)
        {
            return;
        }

        lock (_gate)
        {
            TokenState state = loader.State;
            if (_enforced != state)
            {
                store.Combine(state.Merge);
                _enforced = state;
            }
        }
    }

    /// <summary>
    /// Returns the grant of a valid token without waiting; null if <see cref="AuthenticateAsync"/> must decide.
    /// </summary>
    public Grant? TryAuthenticate(string? token)
    {
        if (!loader.IsLoaded)
        {
            return null;
        }

        Refresh();
        return store.Find(token);
    }

    /// <summary>Returns the current grant of a token that has logged in, or null if it is revoked or expired.</summary>
    public Grant? FindCurrent(string token) => loader.IsLoaded && Find(token) is { } entry ? store.FindGrant(entry) : null;

    /// <summary>Returns the grant of a token. After a start, it waits until the node has loaded the cluster's tokens.</summary>
    /// <param name="token">The client's token or <see cref="ScramToken"/>, or null if it sent none.</param>
    /// <param name="origin">The client.</param>
    /// <param name="howTo">How the protocol sends a token, for the error message; null for HTTP.</param>
    /// <param name="aborted">Cancels the wait.</param>
    /// <exception cref="ProblemException">The token is not valid (401), or the node cannot verify it now (503).</exception>
    public async ValueTask<Grant> AuthenticateAsync(string? token, ClientOrigin origin, string? howTo, CancellationToken aborted)
    {
        if (token is null)
        {
            audit.RejectedLogin(origin, "no token");
            throw new ProblemException(AccessProblems.NoToken(howTo));
        }

        await WaitAsync(aborted);
        bool isLoaded = loader.IsLoaded;
        TokenRecovery? recovery = loader.Recovery;
        Refresh();
        TokenEntry? entry = Find(token);
        string hash = entry is null ? Convert.ToHexString(ApiToken.Hash(token)) : TokenState.HashOf(entry);
        string? revoked = State.FindRevoked(hash)?.Name ?? (recovery?.Revoked.Contains(hash) == true ? entry?.Name : null);
        if (revoked is not null || entry?.ExpiresAt <= DateTimeOffset.UtcNow)
        {
            string reason = entry is { IsPrevious: true } && entry.ExpiresAt <= DateTimeOffset.UtcNow
                ? $"token \"{entry.Name}\" was rotated, and this secret expired at {entry.ExpiresAt:u}"
                : revoked is null ? $"token \"{entry!.Name}\" expired at {entry.ExpiresAt:u}"
                : $"token \"{revoked}\" was revoked";
            bool hasSuccessor = State.Find(revoked ?? entry!.Name) is { } current && TokenState.HashOf(current.Entry) != hash;
            audit.RejectedLogin(origin, reason);
            throw new ProblemException(TokenProblems.Ended(reason, hasSuccessor));
        }

        if (entry is not null && (isLoaded || IsForRecovery(entry, recovery)) && store.FindGrant(entry) is { } grant)
        {
            return grant;
        }

        audit.RejectedLogin(
            origin,
            entry is not null ? $"cannot verify token \"{entry.Name}\" without a majority"
            : ScramToken.TryRead(token, out string? user, out _) ? $"wrong SCRAM password for user \"{AuditLog.Clean(user)}\""
            : "unknown token");

        // A 401 is final for a client, so it needs a node that would know a new token.
        throw new ProblemException(isLoaded && !stall.IsStalled ? AccessProblems.UnknownToken() : TokenProblems.NotLoaded());
    }

    /// <summary>
    /// On a node that has started without a majority, returns the grant of a token that is valid as far as the node knows. It may have
    /// missed a revocation, so this is only for metrics, which operators need most during an outage.
    /// </summary>
    public async ValueTask<Grant?> FindUnconfirmedAsync(string? token, CancellationToken aborted)
    {
        if (token is not null)
        {
            await WaitAsync(aborted);
        }

        return loader.Recovery is { } recovery
            && new TokenTable(recovery.Logged.Merge(store.FileEntries)).Find(token) is { } entry
            && !(entry.ExpiresAt <= DateTimeOffset.UtcNow)
            && !recovery.Revoked.Contains(TokenState.HashOf(entry))
            && State.FindRevoked(TokenState.HashOf(entry)) is null
                ? new Grant(entry)
                : null;
    }

    /// <summary>Waits until the tokens are loaded or there is no majority to load them from, for a limited time.</summary>
    public async ValueTask WaitAsync(CancellationToken aborted)
    {
        long start = Stopwatch.GetTimestamp();
        while (!loader.IsLoaded && loader.Recovery is null && Stopwatch.GetElapsedTime(start) < WaitTimeout)
        {
            await Task.Delay(WaitInterval, aborted);
        }
    }

    private TokenEntry? Find(string token) => ScramToken.TryRead(token, out string? user, out byte[]? key)
        ? store.Entries.FirstOrDefault(entry => entry.Name == user && entry.Scram.Any(credential => credential.Accepts(key)))
        : new TokenTable(store.Entries).Find(token);

    /// <summary>An operator must be able to inspect and repair a cluster that has lost its majority.</summary>
    private bool IsForRecovery(TokenEntry entry, TokenRecovery? recovery) =>
        recovery is not null && entry.Rights.IsUnrestricted && State.IsBackedByFile(entry, store.FileEntries);

    private async Task RefreshAsync()
    {
        using var timer = new PeriodicTimer(RefreshInterval);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            Refresh();
        }
    }
}
