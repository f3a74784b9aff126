using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Mirroring;

/// <summary>
/// Mirrors topics from one live cluster to another, preserving partitions, keys, headers, timestamps and consumer group
/// offsets. Either side can be a Kafka cluster.
/// </summary>
public sealed class ClusterMirror
{
    /// <summary>Partitions that are copied, or checked, at the same time.</summary>
    private const int AtOnce = 8;

    private readonly MirrorSide _source;
    private readonly MirrorSide _target;
    private readonly Action<string> _report;
    private readonly PatientCalls _groupCalls;

    /// <summary>Groups of which was said that they have consumers at the target.</summary>
    private readonly HashSet<string> _active = new(StringComparer.Ordinal);

    private ClusterMirror(MirrorSide source, MirrorSide target, IReadOnlyList<MirroredPartition> partitions, Action<string> report)
    {
        (_source, _target, Partitions, _report) = (source, target, partitions, report);
        _groupCalls = new PatientCalls("group offset translation", report);
    }

    /// <summary>Gets the mirrored partitions and their progress.</summary>
    public IReadOnlyList<MirroredPartition> Partitions { get; }

    /// <summary>Creates the topics that are missing on the target, and determines where an earlier run stopped.</summary>
    /// <param name="source">The source cluster.</param>
    /// <param name="target">The target cluster.</param>
    /// <param name="topics">The topics to mirror, or an empty list for all.</param>
    /// <param name="report">A callback that receives human-readable messages about delays, or null.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">
    /// A topic does not exist, has fewer partitions on the target, or a cluster does not respond.
    /// </exception>
    public static async Task<ClusterMirror> PrepareAsync(
        MirrorSide source,
        MirrorSide target,
        IReadOnlyList<string> topics,
        Action<string>? report = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(target);
        ArgumentNullException.ThrowIfNull(topics);
        report ??= _ => { };
        IReadOnlyList<TopicDescription> all = await source.Client.GetTopicsAsync(cancellationToken).ConfigureAwait(false);
        if (topics.FirstOrDefault(name => !all.Any(each => each.Topic == name)) is { } missing)
        {
            throw new WiberApiException(WiberErrorCodes.UnknownTopic, null,
                $"cannot mirror: the source cluster has no topic \"{missing}\"");
        }

        // What waits for its time goes to its topic by itself, and is copied from there.
        TopicDescription[] wanted =
            [.. all.Where(each => topics.Count == 0 ? each.Topic != PlannedDelivery.WaitingTopic : topics.Contains(each.Topic))];
        string cluster = (await source.Client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false)).Cluster ?? "";
        var partitions = new List<MirroredPartition>();
        foreach (TopicDescription topic in wanted)
        {
            await RequireTopicAsync(target, topic, cancellationToken).ConfigureAwait(false);
            partitions.AddRange(topic.Partitions.Select(
                each => new MirroredPartition(source, target, cluster, topic.Topic, each.Partition, report)));
        }

        var mirror = new ClusterMirror(source, target, partitions, report);
        await mirror.ForEachAsync((partition, token) => partition.FindPlaceAsync(token), cancellationToken).ConfigureAwait(false);
        return mirror;
    }

    /// <summary>Copies messages up to the current end of the source.</summary>
    /// <exception cref="WiberApiException">A message cannot be stored on the target, or a cluster rejected a request.</exception>
    public Task CopyAsync(CancellationToken cancellationToken = default) =>
        ForEachAsync((partition, token) => partition.CopyAsync(isFollowing: false, token), cancellationToken);

    /// <summary>Copies existing and new messages until canceled.</summary>
    /// <exception cref="WiberApiException">A message cannot be stored on the target, or a cluster rejected a request.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public Task FollowAsync(CancellationToken cancellationToken = default) =>
        ForEachAsync((partition, token) => partition.CopyAsync(isFollowing: true, token), cancellationToken, atOnce: Partitions.Count);

    /// <summary>
    /// Translates the committed offsets of the source's groups and commits them on the target. Groups with active consumers on
    /// the target are skipped.
    /// </summary>
    /// <returns>The groups whose offsets were committed.</returns>
    /// <exception cref="WiberApiException">A cluster rejected a request.</exception>
    public async Task<IReadOnlyList<string>> CopyGroupsAsync(CancellationToken cancellationToken = default)
    {
        var moved = new List<string>();
        var translations = new Dictionary<MirroredPartition, OffsetTranslation>();
        foreach (GroupSummary each in await _groupCalls.RunAsync(
            () => _source.Client.GetGroupsAsync(cancellationToken), cancellationToken).ConfigureAwait(false))
        {
            var offsets = new List<CommitOffset>();
            foreach (GroupPartition place in await FindPlacesAsync(each.Group, cancellationToken).ConfigureAwait(false))
            {
                if (Partitions.FirstOrDefault(one => (one.Topic, one.Partition) == (place.Topic, place.Partition)) is not { } partition)
                {
                    continue;
                }

                if (!translations.TryGetValue(partition, out OffsetTranslation? translation))
                {
                    LastCopy? last = await partition.GetLastCopyAsync(cancellationToken).ConfigureAwait(false);
                    translation = new OffsetTranslation(_target.Client, partition, last);
                    translations.Add(partition, translation);
                }

                long offset = await translation.FindAsync(place.Offset!.Value, cancellationToken).ConfigureAwait(false);
                offsets.Add(new CommitOffset { Topic = place.Topic, Partition = place.Partition, Offset = offset });
            }

            if (offsets.Count > 0 && await TryCommitAsync(each.Group, offsets, cancellationToken).ConfigureAwait(false))
            {
                moved.Add(each.Group);
            }
        }

        return moved;
    }

    /// <summary>Reads all mirrored messages from both clusters and compares them one by one.</summary>
    /// <exception cref="WiberApiException">A cluster did not respond or rejected a request.</exception>
    public async Task<IReadOnlyList<MirrorCheck>> CheckAsync(CancellationToken cancellationToken = default)
    {
        var checks = new MirrorCheck[Partitions.Count];
        await Parallel.ForAsync(
            0,
            Partitions.Count,
            new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken },
            async (i, token) => checks[i] = await MirrorCheck.RunAsync(_source.Client, _target.Client, Partitions[i], token)
                .ConfigureAwait(false)).ConfigureAwait(false);
        return checks;
    }

    private static async Task RequireTopicAsync(MirrorSide target, TopicDescription topic, CancellationToken cancellationToken)
    {
        try
        {
            TopicDescription there = await target.Client.GetTopicAsync(topic.Topic, cancellationToken).ConfigureAwait(false);
            if (there.Partitions.Count < topic.Partitions.Count)
            {
                throw new WiberApiException(
                    "topic_exists",
                    null,
                    $"topic \"{topic.Topic}\" has {topic.Partitions.Count} partitions on the source but only "
                        + $"{there.Partitions.Count} on the target; add partitions on the target");
            }
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            await target.Client.CreateTopicAsync(
                new NewTopic
                {
                    Topic = topic.Topic,
                    Partitions = topic.Partitions.Count,
                    RetentionMs = topic.CleanupPolicy == CleanupPolicies.Compact ? null : topic.RetentionMs,
                    RetentionBytes = topic.CleanupPolicy == CleanupPolicies.Compact ? null : topic.RetentionBytes,

                    // Older nodes reject the field.
                    CleanupPolicy = topic.CleanupPolicy == CleanupPolicies.Delete ? null : topic.CleanupPolicy,
                    TombstoneRetentionMs = topic.TombstoneRetentionMs,
                    CompactionLagMs = topic.CompactionLagMs,
                },
                cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Where a group of the source is; nothing if it was deleted meanwhile.</summary>
    private async Task<IEnumerable<GroupPartition>> FindPlacesAsync(string group, CancellationToken cancellationToken)
    {
        try
        {
            GroupDescription found = await _groupCalls.RunAsync(
                () => _source.Client.GetGroupAsync(group, cancellationToken), cancellationToken).ConfigureAwait(false);
            return found.Partitions.Where(place => place.Offset is not null);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            return [];
        }
    }

    private async Task<bool> TryCommitAsync(string group, IReadOnlyList<CommitOffset> offsets, CancellationToken cancellationToken)
    {
        try
        {
            await _groupCalls.RunAsync(
                () => _target.Client.CommitAsync(group, new GroupCommit { Offsets = offsets }, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (WiberApiException error) when (error.Code == "group_active")
        {
            if (_active.Add(group))
            {
                _report($"group {group} has active consumers on the target, so its offsets are not copied");
            }

            return false;
        }
    }

    /// <summary>Does something with each partition. The first that cannot go on ends the others, too.</summary>
    private Task ForEachAsync(
        Func<MirroredPartition, CancellationToken, Task> act, CancellationToken cancellationToken, int atOnce = AtOnce) =>
        Parallel.ForEachAsync(
            Partitions,
            new ParallelOptions { MaxDegreeOfParallelism = Math.Max(1, atOnce), CancellationToken = cancellationToken },
            async (partition, token) => await act(partition, token).ConfigureAwait(false));
}
