using Wiber.Client.Reading;
using Wiber.Client.Transport.Policy;

namespace Wiber.Admin.Mirroring;

/// <summary>Fetches the pages of a source partition in order, and confirms that each one continues the earlier ones.</summary>
internal sealed class SourceReader(PartitionPair pair, MirrorCheckpoint checkpoint, bool isFollowing)
{
    /// <summary>Kafka brokers cannot be restored this fast, and reading backward discards the bridge's read-ahead.</summary>
    private const long KafkaTrustMs = 1_000;

    private static readonly TimeSpan FollowWait = TimeSpan.FromSeconds(2);

    private readonly PooledRead? _pooled = pair.Context.Source.Client.PoolRead(pair.Topic, pair.Partition);
    private long? _lastOffset = checkpoint.LastOffset;
    private string? _lastHash = checkpoint.LastHash;
    private long _trustedUntil;
    private bool _hadMessages;

    /// <exception cref="WiberApiException">The source topic was recreated or restored.</exception>
    public async Task<FetchAnswer> FetchAsync(long from, CancellationToken cancellationToken)
    {
        MirroredCluster source = pair.Context.Source;
        TimeSpan wait = isFollowing ? Timing.LimitWait(FollowWait, _hadMessages) : TimeSpan.Zero;
        Task<FetchAnswer> FetchPageAsync(TimeSpan allowed) => source.Client.FetchPageAsync(
            pair.Topic,
            new(FetchStart.At(from), MirroredCluster.PageMessages, Wait: allowed) { IsPooled = _pooled is not null, EndsAtStableOffset = true },
            pair.Partition,
            consistency: isFollowing ? ReadConsistency.Local : ReadConsistency.Linearizable,
            cancellationToken: cancellationToken);

        FetchAnswer page = await pair.Calls.RunAsync(
            () => _pooled?.FetchAsync(wait, FetchPageAsync, cancellationToken) ?? FetchPageAsync(wait),
            cancellationToken).ConfigureAwait(false);
        _hadMessages = page.Messages.Count > 0;
        if (!source.IsKafka && !TopicIdentity.Of(source.Name, page).MayEqual(pair.Source.Identity))
        {
            throw MirrorErrors.Changed(pair.Topic);
        }

        if (page.NextOffset <= from && isFollowing)
        {
            return page;
        }

        if (source.IsKafka)
        {
            await pair.RequireSourceAsync(cancellationToken).ConfigureAwait(false);
        }

        if (!source.IsKafka || Environment.TickCount64 >= _trustedUntil)
        {
            await RequireLastMessageAsync(from, cancellationToken).ConfigureAwait(false);
        }

        _trustedUntil = Environment.TickCount64 + KafkaTrustMs;
        if (page.Messages is [.., var last] && last.Offset >= from)
        {
            (_lastOffset, _lastHash) = (last.Offset, MirrorCopy.Fingerprint(last));
        }

        return page;
    }

    /// <summary>
    /// A source whose data folders were copied back keeps its identity, but reuses offsets. The last message that was read has
    /// then changed, or the gap after it is filled.
    /// </summary>
    private async Task RequireLastMessageAsync(long until, CancellationToken cancellationToken)
    {
        await foreach (Message message in pair.ReadSourceAsync(_lastOffset ?? 0, until, cancellationToken).ConfigureAwait(false))
        {
            if (message.Offset != _lastOffset || MirrorCopy.Fingerprint(message) != _lastHash)
            {
                throw MirrorErrors.Changed(pair.Topic);
            }
        }
    }
}
