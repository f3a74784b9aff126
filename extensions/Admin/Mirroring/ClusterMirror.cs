using System.Collections.Concurrent;
using Wiber.Client.Mirroring;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// Mirrors topics from one live cluster to another, preserving partitions, settings, keys, headers, timestamps and consumer
/// group offsets. Either side can be a Kafka cluster. Call one method at a time.
/// </summary>
internal sealed class ClusterMirror
{
    /// <summary>The number of consecutive reloads without progress after which their cause is reported as a failure.</summary>
    private const int ReloadsMax = 10;

    private static readonly TimeSpan ScanInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan GroupInterval = TimeSpan.FromSeconds(10);

    /// <summary>Gives a mirror that has fenced this one the time to write its claim.</summary>
    private static readonly TimeSpan ReloadBackoff = TimeSpan.FromSeconds(1);

    private readonly MirrorContext _context;
    private readonly CheckpointLog _log;
    private readonly MirroredTopics _topics;
    private readonly GroupMirror _groups;

    /// <summary>Whether the checkpoints in memory are those on the target, and no commit is in flight.</summary>
    private bool _isLoaded;

    private ClusterMirror(MirrorContext context)
    {
        _context = context;
        (_log, _topics, _groups) = (new CheckpointLog(context), new MirroredTopics(context), new GroupMirror(context));
    }

    /// <summary>
    /// Gets the mirrored partitions and their progress. The list is replaced when topics or partitions are added.
    /// </summary>
    public IReadOnlyList<MirroredPartition> Partitions { get; private set; } = [];

    /// <summary>Gets the warnings so far. They name what is not copied, and what will behave differently on the target.</summary>
    public IReadOnlyList<string> Warnings => _context.Warnings;

    /// <summary>
    /// Creates the topics that are missing on the target, fences any other mirror of them, and determines where it stopped.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// A topic does not exist or has fewer partitions on the target, the source is the target or is not the source of the
    /// earlier copies, Kafka does not allow a name, the target's client has the environment's token beside a Wiber source, or a
    /// cluster does not respond.
    /// </exception>
    public static async Task<ClusterMirror> OpenAsync(
        MirrorSide source, MirrorSide target, MirrorOptions options, CancellationToken cancellationToken = default)
    {
        var mirror = new ClusterMirror(
            await MirrorContext.ConnectAsync(source, target, options, cancellationToken).ConfigureAwait(false));
        await mirror.RunAsync(_ => Task.FromResult(true), cancellationToken).ConfigureAwait(false);
        return mirror;
    }

    /// <summary>Copies messages up to the current end of the source.</summary>
    /// <exception cref="WiberApiException">
    /// A message cannot be stored on the target, a cluster rejected a request, or another mirror has taken over.
    /// </exception>
    public async Task CopyAsync(CancellationToken cancellationToken = default)
    {
        await RunAsync(
            async token =>
            {
                await MirrorContext.ForEachAsync(Partitions, (each, stop) => each.CopyAsync(isFollowing: false, stop), token)
                    .ConfigureAwait(false);
                return !await HasChangedAsync(token).ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);
        await WarnOfDelaysAsync(cancellationToken).ConfigureAwait(false);
        foreach (string topic in Partitions.Where(each => each.HiddenCount > 0).Select(each => each.Topic))
        {
            _context.Warn($"topic \"{topic}\" has open transactions on the source; the messages after them are not copied yet");
        }
    }

    /// <summary>Copies existing and new messages, topics and partitions until canceled.</summary>
    /// <exception cref="WiberApiException">
    /// A message cannot be stored on the target, a cluster rejected a request, or another mirror has taken over.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task FollowAsync(CancellationToken cancellationToken = default)
    {
        await WarnOfDelaysAsync(cancellationToken).ConfigureAwait(false);
        await RunAsync(FollowUntilChangeAsync, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Translates the committed offsets of the source's groups and commits them on the target. A group never moves past a
    /// message that it has not read, and groups with active consumers on the target are skipped.
    /// </summary>
    /// <returns>The groups whose offsets were committed.</returns>
    /// <exception cref="WiberApiException">A cluster rejected a request.</exception>
    public Task<IReadOnlyList<string>> CopyGroupsAsync(CancellationToken cancellationToken = default) =>
        _groups.CopyAsync(Partitions, cancellationToken);

    /// <summary>Reads all mirrored messages from both clusters and compares them one by one.</summary>
    /// <exception cref="WiberApiException">A cluster did not respond or rejected a request.</exception>
    public async Task<IReadOnlyList<MirrorCheck>> CheckAsync(CancellationToken cancellationToken = default)
    {
        await WarnOfNewPartitionsAsync(cancellationToken).ConfigureAwait(false);
        return await PartitionComparison.RunAsync(Partitions.Select(each => (each.Pair, each.Checkpoint)), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>The comparison omits what was created after the last scan, and would look complete without a warning.</summary>
    private async Task WarnOfNewPartitionsAsync(CancellationToken cancellationToken)
    {
        ILookup<string, MirroredPartition> mirrored = Partitions.ToLookup(each => each.Topic);
        TopicDescription[] topics =
            await _context.Calls.RunAsync(() => _context.ListTopicsAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        foreach (TopicDescription topic in topics.Where(each => each.Partitions.Count > mirrored[each.Topic].Count()))
        {
            _context.Warn($"topic \"{topic.Topic}\" is new or has new partitions, which were not copied; run the mirror again");
        }
    }

    /// <summary>Repeats work until it returns true. The state is reloaded first, after any change or interruption.</summary>
    private async Task RunAsync(Func<CancellationToken, Task<bool>> work, CancellationToken cancellationToken)
    {
        (int reloads, long progress) = (0, -1);
        while (true)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            try
            {
                if (!_isLoaded)
                {
                    await _context.Calls.RunAsync(() => LoadAsync(attempt.Token), attempt.Token).ConfigureAwait(false);
                }
                else if (_log.Transactions is null)
                {
                    // Nothing else fences a mirror that has been idle since another one took over.
                    await _log.RequireOwnerAsync(attempt.Token).ConfigureAwait(false);
                }

                _isLoaded = false;
                if (await work(attempt.Token).ConfigureAwait(false))
                {
                    _isLoaded = true;
                    return;
                }
            }
            catch (WiberApiException error) when (MirrorErrors.IsOfState(error))
            {
                long copied = Partitions.Sum(each => each.CopiedCount + each.Next);
                (reloads, progress) = (copied == progress ? reloads + 1 : 1, copied);
                if (reloads > ReloadsMax)
                {
                    throw;
                }

                await Task.Delay(ReloadBackoff, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                // Ends the prefetches.
                await attempt.CancelAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task<bool> LoadAsync(CancellationToken cancellationToken)
    {
        TopicDescription[] topics = await _context.ListTopicsAsync(cancellationToken).ConfigureAwait(false);
        if (_context.Target.IsKafka)
        {
            MirroredTopics.RequireKafkaNames(topics.Select(each => each.Topic));
        }

        if (Partitions.Count == 0 && topics.Length > 0)
        {
            await RequireTwoClustersAsync(topics[0].Topic, cancellationToken).ConfigureAwait(false);
        }

        await _log.ClaimAsync([.. topics.Select(each => each.Topic)], cancellationToken).ConfigureAwait(false);
        var pairs = new ConcurrentBag<PartitionPair>();
        await MirrorContext.ForEachAsync(topics, (topic, token) => PairAsync(topic.Topic, pairs, token), cancellationToken)
            .ConfigureAwait(false);
        Dictionary<(string, int), MirroredPartition> known = Partitions.ToDictionary(each => (each.Topic, each.Partition));
        (PartitionPair Pair, MirroredPartition Mirror)[] loaded =
        [
            .. pairs.OrderBy(each => each.Topic, StringComparer.Ordinal).ThenBy(each => each.Partition)
                .Select(each => (each, known.GetValueOrDefault((each.Topic, each.Partition)) ?? new MirroredPartition(each))),
        ];
        await MirrorContext.ForEachAsync(
            loaded, (each, token) => each.Mirror.ResumeAsync(each.Pair, _log, token), cancellationToken, parallelism: 32)
            .ConfigureAwait(false);
        foreach (string deleted in Partitions.Select(each => each.Topic).Except(topics.Select(each => each.Topic)))
        {
            _context.Warn($"topic \"{deleted}\" was deleted on the source; its copy stays on the target");
        }

        Partitions = [.. loaded.Select(each => each.Mirror)];
        return true;
    }

    private async Task PairAsync(string topic, ConcurrentBag<PartitionPair> pairs, CancellationToken cancellationToken)
    {
        MirrorTopicState source = await _context.Source.FindTopicAsync(topic, cancellationToken).ConfigureAwait(false)
            ?? throw MirrorErrors.Changed(topic);
        source = source with
        {
            Description =
                await _context.Source.WithHighWatermarksAsync(source.Description, cancellationToken).ConfigureAwait(false),
        };
        await _topics.RequireAsync(source.Description, mayGrow: _log.Find(topic, 0) is not null, cancellationToken)
            .ConfigureAwait(false);
        if (await _context.Target.FindTopicAsync(topic, cancellationToken).ConfigureAwait(false) is not { } target
            || target.Description.Partitions.Count < source.Description.Partitions.Count)
        {
            throw MirrorErrors.Changed(topic);
        }

        _topics.Compare(source.Description, target.Description, _context.Warn);
        await _topics.CompareConfigsAsync(source.Description, target.Description, _context.Warn, cancellationToken).ConfigureAwait(false);
        foreach (PartitionDescription partition in source.Description.Partitions)
        {
            pairs.Add(new PartitionPair(_context, source, target, partition.Partition));
        }
    }

    private async Task RequireTwoClustersAsync(string topic, CancellationToken cancellationToken)
    {
        if (_context.Source.Name == _context.Target.Name
            && await _context.Source.IdentifyAsync(topic, cancellationToken).ConfigureAwait(false) is { } source
            && await _context.Target.IdentifyAsync(topic, cancellationToken).ConfigureAwait(false) is { } target
            && source.MayEqual(target)
            && ((source.IsUnique && target.IsUnique)
                || await _log.IsVisibleOnSourceAsync(cancellationToken).ConfigureAwait(false)))
        {
            throw new WiberApiException(
                "invalid_argument", null, "cannot mirror: the source and the target are the same cluster");
        }
    }

    private async Task WarnOfDelaysAsync(CancellationToken cancellationToken)
    {
        if (await _context.Calls.RunAsync(() => PendingDelays.DescribeAsync(_context, _log, cancellationToken), cancellationToken)
            .ConfigureAwait(false) is { } delays)
        {
            _context.Warn(delays);
        }
    }

    /// <summary>Follows all partitions, and returns false when the state must be reloaded.</summary>
    private async Task<bool> FollowUntilChangeAsync(CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] tasks =
        [
            WatchAsync(),
            _context.Options.FollowGroups ? FollowGroupsAsync() : Task.Delay(Timeout.Infinite, stop.Token),
            .. Partitions.Select(each => Task.Run(() => each.CopyAsync(isFollowing: true, stop.Token), stop.Token)),
        ];
        Task first = await Task.WhenAny(tasks).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first.ConfigureAwait(false);
        return false;

        async Task WatchAsync()
        {
            // A scan of many topics takes at most a fifth of the time.
            for (long scanMs = 0; ;)
            {
                await Task.Delay(ScanInterval + TimeSpan.FromMilliseconds(Math.Min(4 * scanMs, 30_000)), stop.Token)
                    .ConfigureAwait(false);
                long start = Environment.TickCount64;
                if (await HasChangedAsync(stop.Token).ConfigureAwait(false))
                {
                    return;
                }

                scanMs = Partitions.Count < 100 ? 0 : Environment.TickCount64 - start;
            }
        }

        async Task FollowGroupsAsync()
        {
            while (true)
            {
                await _groups.CopyAsync(Partitions, stop.Token).ConfigureAwait(false);
                await Task.Delay(GroupInterval, stop.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Whether topics or partitions were added, deleted or recreated since the state was loaded. Also notes open transactions.
    /// </summary>
    /// <exception cref="WiberApiException">Another mirror has taken over.</exception>
    private Task<bool> HasChangedAsync(CancellationToken cancellationToken) => _context.Calls.RunAsync(
        async () =>
        {
            await _log.RequireOwnerAsync(cancellationToken).ConfigureAwait(false);
            TopicDescription[] topics = await _context.ListTopicsAsync(cancellationToken).ConfigureAwait(false);
            ILookup<string, MirroredPartition> mirrored = Partitions.ToLookup(each => each.Topic);
            bool hasChanged = topics.Length != mirrored.Count;
            await MirrorContext.ForEachAsync(topics, CompareAsync, cancellationToken).ConfigureAwait(false);
            return hasChanged;

            async Task CompareAsync(TopicDescription topic, CancellationToken token)
            {
                if (mirrored[topic.Topic].FirstOrDefault()?.Pair is { } pair
                    && topic.Partitions.Count == pair.Source.Description.Partitions.Count
                    && await _context.Target.FindTopicAsync(topic.Topic, token).ConfigureAwait(false) is { } target
                    && target.Identity.MayEqual(pair.Target.Identity))
                {
                    await pair.RequireSourceAsync(token).ConfigureAwait(false);
                    _topics.Compare(topic, target.Description, _context.Warn);
                    topic = await _context.Source.WithHighWatermarksAsync(topic, token).ConfigureAwait(false);
                    foreach (MirroredPartition each in mirrored[topic.Topic])
                    {
                        each.Described = topic.Partitions.ElementAtOrDefault(each.Partition) ?? each.Described;
                    }
                }
                else
                {
                    hasChanged = true;
                }
            }
        },
        cancellationToken);
}
