using System.Globalization;
using Wiber.Client.Files;

namespace Wiber.Client.Security;

/// <summary>
/// Provides the API tokens from a token file, which is checked for changes every second. Clients whose token is removed are
/// disconnected. An unusable file is reported and leaves the tokens unchanged.
/// </summary>
public sealed class TokenStore : IAsyncDisposable
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly string _path;
    private readonly Action<string> _tell;
    private readonly WatchedFile _file;
    private readonly Task _watching;
    private volatile Snapshot _current;
    private string? _lastProblem;

    private TokenStore(string path, Action<string> tell)
    {
        _path = path;
        _tell = tell;
        _file = new WatchedFile(path);
        _current = Snapshot.Of(TokenFile.Read(path), []);
        _watching = WatchAsync();
    }

    /// <summary>Reads the token file and starts watching it.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="tell">A callback that receives a message about each change or reload error. It can run on any thread.</param>
    /// <exception cref="SecurityFileException">The file is unusable.</exception>
    public static TokenStore Open(string path, Action<string> tell) => new(path, tell);

    /// <summary>Returns the grant for a presented token, or null if the token is unknown.</summary>
    public Grant? Find(string? token)
    {
        Snapshot current = _current;
        return current.Table.Find(token) is { } entry ? current.Grants.First(grant => ReferenceEquals(grant.Entry, entry)) : null;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(LookInterval);
        while (await timer.WaitForNextTickAsync(_stop.Token).ConfigureAwait(false))
        {
            // A failed load is retried even if the file is unchanged: the cause may have been a lack of file descriptors.
            if (await _file.HasChangedAsync(_stop.Token).ConfigureAwait(false) || _lastProblem is not null)
            {
                Reload();
            }
        }
    }

    private void Reload()
    {
        try
        {
            Snapshot before = _current;
            Snapshot next = Snapshot.Of(TokenFile.Read(_path), before.Grants);
            _current = next;
            _lastProblem = null;
            Grant[] revoked = [.. before.Grants.Except(next.Grants)];
            _tell(string.Create(
                CultureInfo.InvariantCulture,
                $"API tokens: {next.Grants.Count} now, {revoked.Length} revoked or changed"));
            foreach (Grant grant in revoked)
            {
                Revoke(grant);
            }
        }
        catch (SecurityFileException exception)
        {
            if (exception.Message != _lastProblem)
            {
                _lastProblem = exception.Message;
                _tell($"API tokens were not reloaded: {exception.Message}");
            }
        }
    }

    /// <summary>A callback that throws must not end the watch, or no later revocation would take effect.</summary>
    private void Revoke(Grant grant)
    {
        try
        {
            grant.Revoke();
        }
        catch (AggregateException error)
        {
            _tell($"API token \"{grant.Name}\" is revoked, but closing one of its connections failed: {error.Message}");
        }
    }

    /// <summary>The tokens of one version of the file.</summary>
    private sealed record Snapshot(TokenTable Table, IReadOnlyList<Grant> Grants)
    {
        /// <summary>A token that was there before stays the same one.</summary>
        public static Snapshot Of(IReadOnlyList<TokenEntry> entries, IReadOnlyList<Grant> before)
        {
            Grant[] grants = [.. entries.Select(entry => before.FirstOrDefault(grant => grant.IsFor(entry)) ?? new Grant(entry))];
            return new Snapshot(new TokenTable([.. grants.Select(grant => grant.Entry)]), grants);
        }
    }
}
