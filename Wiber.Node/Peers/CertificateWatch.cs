using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Protocol.Security;

namespace Wiber.Node.Peers;

/// <summary>Reloads the node's certificate, key and CA when their files change, and logs daily when expiry is near.</summary>
internal sealed class CertificateWatch : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromDays(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly NodeTls _tls;
    private readonly string _node;
    private readonly ILogger _logger;
    private readonly Task _watching;
    private string? _lastProblem;
    private DateTimeOffset _nextWarning;

    public CertificateWatch(NodeTls tls, string node, ILogger logger)
    {
        _tls = tls;
        _node = node;
        _logger = logger;
        WarnOfExpiry();
        _watching = WatchAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(PollInterval);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            // A failed load is retried even if no file changed: the new certificate may not have been valid yet.
            bool needsReload = _lastProblem is not null;
            foreach (WatchedFile file in _tls.Files)
            {
                needsReload |= await file.HasChangedAsync(_stop.Token);
            }

            if (needsReload)
            {
                Reload();
            }

            WarnOfExpiry();
        }
    }

    private void Reload()
    {
        try
        {
            _tls.Reload();
            _lastProblem = null;
        }
        catch (SecurityFileException exception)
        {
            if (exception.Message != _lastProblem)
            {
                _lastProblem = exception.Message;
                _logger.LogWarning("[{Node}] CERTIFICATE not reloaded, the previous one stays in use: {Reason}", _node, exception.Message);
            }
        }
    }

    private void WarnOfExpiry()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        DateTimeOffset end = _tls.ExpiresAt;
        if (now < _nextWarning || end - now >= TrustedAuthority.RenewalPeriod)
        {
            return;
        }

        if (now < end)
        {
            string remedy = _tls.ExpiringIssuer is { } issuer
                ? $"replace its CA {issuer}, which expires then"
                : "renew it with `wiber cert renew`";
            _logger.LogWarning("[{Node}] CERTIFICATE expires on {End:u}; {Remedy}", _node, end, remedy);
        }
        else
        {
            _logger.LogError("[{Node}] CERTIFICATE expired on {End:u}; clients and peers cannot connect until it is replaced", _node, end);
        }

        _nextWarning = now < end && end < now + WarningInterval ? end : now + WarningInterval;
    }
}
