using System.Globalization;
using Wiber.Client.Security;
using Wiber.Platform.Files;

namespace Wiber.Platform.Security;

/// <summary>
/// Provides the API tokens from a token file, which is checked for changes every second. Clients whose token is removed or
/// expires are disconnected. An unusable file is reported and leaves the tokens unchanged.
/// </summary>
internal sealed class TokenStore : IAsyncDisposable
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly string _path;
    private readonly Action<string> _tell;
    private readonly WatchedFile _file;
    private readonly Task _watching;
    private readonly object _gate = new();
    private volatile Snapshot _current;
    private Func<IReadOnlyList<TokenEntry>, IReadOnlyList<TokenEntry>> _combine = file => file;
    private string? _lastProblem;

    private TokenStore(string path, Action<string> tell)
    {
        _path = path;
        _tell = tell;
        _file = new WatchedFile(path);
        IReadOnlyList<TokenEntry> entries = TokenFile.Read(path);
        _current = new Snapshot(entries, entries, null);
        _watching = WatchAsync();
    }

    /// <summary>Gets the entries of the token file.</summary>
    public IReadOnlyList<TokenEntry> FileEntries => _current.File;

    /// <summary>Gets all tokens, including expired ones; see <see cref="Combine"/>.</summary>
    public IReadOnlyList<TokenEntry> Entries => _current.Table.Tokens;

    /// <summary>The grants of the tokens that have not expired.</summary>
    internal IEnumerable<Grant> Grants => _current.Grants;

    /// <summary>Reads the token file and starts watching it.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="tell">A callback that receives a message about each change or reload error. It can run on any thread.</param>
    /// <exception cref="SecurityFileException">The file is unusable.</exception>
    public static TokenStore Open(string path, Action<string> tell) => new(path, tell);

    /// <summary>Returns the grant for a presented token, or null if the token is unknown or has expired.</summary>
    public Grant? Find(string? token)
    {
        Snapshot current = _current;
        return current.Table.Find(token) is { } entry ? current.FindGrant(entry) : null;
    }

    /// <summary>Returns the grant for one of the <see cref="Entries"/>, or null if it has been removed or has expired.</summary>
    public Grant? FindGrant(TokenEntry entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        return _current.FindGrant(entry);
    }

    /// <summary>Sets how the accepted tokens are derived from the entries of the file, and applies that immediately.</summary>
    /// <param name="combine">Adds and removes tokens. It is called again whenever the file changes.</param>
    public void Combine(Func<IReadOnlyList<TokenEntry>, IReadOnlyList<TokenEntry>> combine) => Update(null, combine);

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

            // A token that expired by a clock that was ahead is valid again once the clock is corrected.
            if (_current.NextExpiry <= DateTimeOffset.UtcNow || _current.LastExpiry > DateTimeOffset.UtcNow)
            {
                Update(null, null);
            }
        }
    }

    private void Reload()
    {
        try
        {
            int revoked = Update(TokenFile.Read(_path), null);
            _lastProblem = null;
            _tell(string.Create(CultureInfo.InvariantCulture, $"API tokens: {Entries.Count} now, {revoked} revoked or changed"));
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

    /// <summary>Replaces the snapshot, and returns the number of grants that this ends.</summary>
    private int Update(IReadOnlyList<TokenEntry>? file, Func<IReadOnlyList<TokenEntry>, IReadOnlyList<TokenEntry>>? combine)
    {
        Grant[] revoked;
        lock (_gate)
        {
            Snapshot before = _current;
            _combine = combine ?? _combine;
            file ??= before.File;
            _current = new Snapshot(file, _combine(file), before);
            revoked = [.. before.Grants.Except(_current.Grants)];
        }

        Array.ForEach(revoked, Revoke);
        return revoked.Length;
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

    /// <summary>
    /// The tokens at one moment. A token keeps its grant until its rights change or it loses a SCRAM mechanism.
    /// </summary>
    private sealed class Snapshot
    {
        private readonly ILookup<string, (TokenEntry Entry, Grant Grant)> _byName;

        public Snapshot(IReadOnlyList<TokenEntry> file, IReadOnlyList<TokenEntry> entries, Snapshot? before)
        {
            DateTimeOffset now = DateTimeOffset.UtcNow;
            TokenEntry[] valid = [.. entries.Where(entry => !(entry.ExpiresAt <= now))];
            File = file;
            Table = new TokenTable(entries);
            NextExpiry = valid.Min(entry => entry.ExpiresAt);
            LastExpiry = entries.Where(entry => entry.ExpiresAt <= now).Max(entry => entry.ExpiresAt);
            _byName = valid.ToLookup(entry => entry.Name, entry => (entry, before?.Keep(entry) ?? new Grant(entry)));
        }

        public IReadOnlyList<TokenEntry> File { get; }

        public TokenTable Table { get; }

        public DateTimeOffset? NextExpiry { get; }

        public DateTimeOffset? LastExpiry { get; }

        public IEnumerable<Grant> Grants => _byName.SelectMany(same => same).Select(each => each.Grant);

        public Grant? FindGrant(TokenEntry entry)
        {
            foreach ((TokenEntry known, Grant grant) in _byName[entry.Name])
            {
                if (known.Hash.Span.SequenceEqual(entry.Hash.Span))
                {
                    // Requests on all cores read the grant, so it is written only once.
                    if (!grant.IsUsed)
                    {
                        grant.IsUsed = true;
                    }

                    return known.ExpiresAt is { } end && end <= DateTimeOffset.UtcNow ? null : grant;
                }
            }

            return null;
        }

        private Grant? Keep(TokenEntry next)
        {
            Grant? kept = _byName[next.Name].FirstOrDefault(each => each.Grant.IsFor(next)
                && each.Entry.Scram.All(old => next.Scram.Any(credential => credential.Mechanism == old.Mechanism))).Grant;
            if (kept is null)
            {
                return null;
            }

            kept.Entry = next;
            return kept;
        }
    }
}
