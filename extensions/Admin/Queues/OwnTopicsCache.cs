using Wiber.Client;

namespace Wiber.Admin.Queues;

/// <summary>Caches <see cref="OwnTopics"/> for views that refresh, because reading them takes a request per queue. Thread-safe.</summary>
internal sealed class OwnTopicsCache(WiberClient client)
{
    private const long AgeMaxMs = 10_000;

    private Entry? _latest;

    /// <param name="version">A value that changes with the caller's list, such as its length, so that a new queue is folded at once.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">A request timed out.</exception>
    public async Task<OwnTopics> GetAsync(long version, CancellationToken cancellationToken)
    {
        if (_latest is { } latest && latest.Version == version && Environment.TickCount64 - latest.ReadAtMs < AgeMaxMs)
        {
            return latest.Topics;
        }

        OwnTopics topics = await OwnTopics.ReadAsync(client, cancellationToken).ConfigureAwait(false);
        _latest = new Entry(topics, version, Environment.TickCount64);
        return topics;
    }

    private sealed record Entry(OwnTopics Topics, long Version, long ReadAtMs);
}
