using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Wiber.Client;
using Wiber.Client.Security;
using Wiber.Gateway.Hosting;
using Wiber.Platform.Security;

namespace Wiber.Gateway.Security;

/// <summary>
/// Verifies tokens by asking the cluster, at the first use and then every second. While no node can decide, a token stays as it
/// was, and new ones are looked up in the token file: the dashboard is used to start the nodes.
/// </summary>
internal sealed class GatewayLogins : IAsyncDisposable
{
    private const int RejectedMax = 10_000;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, GatewayLogin> _logins = new(StringComparer.Ordinal);

    /// <summary>The hashes of tokens that the file has and the cluster has rejected.</summary>
    private readonly ConcurrentDictionary<string, byte> _rejected = new(StringComparer.Ordinal);

    private readonly CancellationTokenSource _stop = new();
    private readonly WiberClient _client;
    private readonly TokenStore? _file;
    private readonly Task _checking;

    /// <param name="client">A client with short timeouts, which this instance disposes.</param>
    /// <param name="file">The token file, which this instance disposes; null if this machine has none.</param>
    public GatewayLogins(WiberClient client, TokenStore? file)
    {
        (_client, _file) = (client, file);
        _checking = CheckAllAsync();
    }

    /// <summary>Returns the login of a token, or null if it is not valid.</summary>
    /// <exception cref="WiberApiException">The token cannot be verified now.</exception>
    public async ValueTask<GatewayLogin?> FindAsync(string? token, CancellationToken aborted)
    {
        if (token is not { Length: > 0 and <= ApiToken.CharsMax } || token.Any(c => c is <= ' ' or > '~'))
        {
            return null;
        }

        if (_logins.TryGetValue(token, out GatewayLogin? known))
        {
            return known;
        }

        return await CheckAsync(token, null, aborted) is { } description
            ? _logins.GetOrAdd(token, new GatewayLogin(description, token))
            : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _checking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_logins.Values.Select(login => login.EndAsync()));
        _stop.Dispose();
        _client.Dispose();
        if (_file is not null)
        {
            await _file.DisposeAsync();
        }
    }

    private async Task<TokenDescription?> CheckAsync(string token, TokenDescription? known, CancellationToken cancellationToken)
    {
        string hash = Convert.ToHexString(ApiToken.Hash(token));
        TokenDescription? ofFile =
            _file?.Find(token) is { } grant ? grant.Entry.Describe(TokenDescription.InFile) : null;
        try
        {
            using WiberClient holder = _client.WithToken(token);
            TokenDescription description = await holder.GetOwnTokenAsync(cancellationToken);
            _rejected.TryRemove(hash, out _);
            return description;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Unauthorized)
        {
            if (ofFile is not null && _rejected.Count < RejectedMax)
            {
                _rejected.TryAdd(hash, 0);
            }

            return null;
        }
        catch (WiberApiException error)
        {
            // Nodes that do not require tokens do not enforce the limits of one.
            if (error.Status == StatusCodes.Status409Conflict && (known ?? ofFile) is { IsUnrestricted: false })
            {
                return null;
            }

            // The nodes are down, or do not require tokens.
            if (known is not null && (known.Source == TokenDescription.InCluster || _file is null))
            {
                return known.ExpiresAt <= DateTimeOffset.UtcNow ? null : known;
            }

            if (_file is null && error.Status != StatusCodes.Status409Conflict)
            {
                throw;
            }

            // The cluster may have narrowed the rights that the file grants.
            return ofFile is null || _rejected.ContainsKey(hash) ? null : known is { IsUnrestricted: false } ? known : ofFile;
        }
    }

    private async Task CheckAllAsync()
    {
        using var timer = new PeriodicTimer(CheckInterval);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            await Task.WhenAll(_logins.Select(each => CheckAgainAsync(each.Key, each.Value)));
        }
    }

    private async Task CheckAgainAsync(string token, GatewayLogin login)
    {
        TokenDescription? now = login.IsIdleFor(IdleTimeout) ? null : await CheckAsync(token, login.Token, _stop.Token);

        // A login caches what its rights let it see.
        if (now is null || now.IsUnrestricted != login.IsAdmin
            || (!login.IsAdmin && (now.Role != login.Token.Role || !(now.Rules ?? []).SequenceEqual(login.Token.Rules ?? []))))
        {
            _logins.TryRemove(token, out _);
            await login.EndAsync();
        }
        else
        {
            // A rotation sets an expiry, which must hold while the nodes are down.
            login.Token = now;
        }
    }
}

/// <summary>A valid token that is in use at the gateway.</summary>
internal sealed class GatewayLogin(TokenDescription token, string secret)
{
    // Never disposed: it has no timer, and requests may still hold its token.
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _sync = new();
    private GatewayScope? _scope;
    private long _usedAt = Environment.TickCount64;
    private int _requests;

    public TokenDescription Token { get; set; } = token;

    public bool IsAdmin { get; } = token.IsUnrestricted;

    public bool IsIdleFor(TimeSpan time) =>
        Volatile.Read(ref _requests) == 0 && Environment.TickCount64 - Volatile.Read(ref _usedAt) > time.TotalMilliseconds;

    /// <summary>Returns the scope of a limited token, which is created on first use.</summary>
    public GatewayScope OpenScope(GatewayContext gateway, ILoggerFactory loggers)
    {
        lock (_sync)
        {
            _ended.Token.ThrowIfCancellationRequested();
            return _scope ??= new GatewayScope(new GatewayContext(gateway, Token, secret, _ended.Token), loggers);
        }
    }

    public async Task EndAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        GatewayScope? scope;
        lock (_sync)
        {
            scope = _scope;
        }

        if (scope is not null)
        {
            await scope.Gateway.DisposeAsync();
        }
    }

    /// <summary>Runs a request, and aborts it if the token ends.</summary>
    public async Task RunAsync(HttpContext context, RequestDelegate next)
    {
        int requests = Interlocked.Increment(ref _requests);
        try
        {
            if (!IsAdmin && requests > GatewayLimits.RequestsPerTokenMax)
            {
                throw new WiberApiException(
                    WiberErrorCodes.Overloaded,
                    StatusCodes.Status503ServiceUnavailable,
                    $"token \"{Token.Name}\" has {GatewayLimits.RequestsPerTokenMax} open requests and WebSockets at this gateway; close some");
            }

            await using CancellationTokenRegistration ended = _ended.Token.UnsafeRegister(
                static request => ((HttpContext)request!).Abort(), context);
            await next(context);
        }
        finally
        {
            Volatile.Write(ref _usedAt, Environment.TickCount64);
            Interlocked.Decrement(ref _requests);
        }
    }
}
