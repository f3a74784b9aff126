using System.Collections.Concurrent;
using System.Globalization;
using Wiber.Admin.Mirroring;

namespace Wiber.Client.Mirroring;

/// <summary>Represents the result of a <c>CutoverCheck</c>.</summary>
public sealed record CutoverReport
{
    /// <summary>Gets a value indicating whether the source can be switched off.</summary>
    public bool Ready => Reasons.Count == 0;

    /// <summary>Gets the reasons why switching the source off now would lose messages, guarantees or the state of jobs, or stop consumers.</summary>
    public required IReadOnlyList<string> Reasons { get; init; }

    /// <summary>Gets the differences that keeping the source running would not resolve.</summary>
    public required IReadOnlyList<string> Warnings { get; init; }

    /// <summary>Gets the comparison of each partition. It is empty if the comparison was skipped.</summary>
    public required IReadOnlyList<MirrorCheck> Topics { get; init; }
}

/// <summary>Determines whether the source of a mirror can be switched off. It only reads, so a mirror can keep running.</summary>
internal sealed class CutoverCheck
{
    /// <summary>The minimum time for which the source must receive no message.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);

    private readonly MirrorContext _context;
    private readonly CheckpointLog _log;
    private readonly bool _acceptsWeaker;
    private readonly ConcurrentBag<string> _reasons = [];
    private readonly ConcurrentBag<(PartitionPair Pair, MirrorCheckpoint Checkpoint)> _partitions = [];

    private CutoverCheck(MirrorContext context, bool acceptsWeaker) =>
        (_context, _log, _acceptsWeaker) = (context, new CheckpointLog(context), acceptsWeaker);

    /// <summary>Runs the check.</summary>
    /// <param name="source">The source cluster.</param>
    /// <param name="target">The target cluster.</param>
    /// <param name="topics">The topics that are being moved, or an empty list for all.</param>
    /// <param name="compare">Whether to also read all messages from both clusters and compare them.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">A cluster did not respond or rejected a request.</exception>
    public static async Task<CutoverReport> RunAsync(
        MirrorSide source,
        MirrorSide target,
        IReadOnlyList<string> topics,
        bool compare = true,
        CancellationToken cancellationToken = default)
    {
        MirrorContext context = await MirrorContext
            .ConnectAsync(source, target, new MirrorOptions { Topics = topics }, cancellationToken).ConfigureAwait(false);
        return await new CutoverCheck(context, target.AcceptWeakerTarget).RunAsync(compare, cancellationToken).ConfigureAwait(false);
    }

    private async Task<CutoverReport> RunAsync(bool compare, CancellationToken cancellationToken)
    {
        TopicDescription[] before = await _context.ListTopicsAsync(cancellationToken).ConfigureAwait(false);
        if (await _context.Source.HasLimitedTokenAsync(cancellationToken).ConfigureAwait(false))
        {
            _reasons.Add("the token may not see all topics and groups of the source; run the check with an unrestricted token");
        }

        Task quiet = Task.Delay(QuietTime, cancellationToken);
        await _log.ReadAsync(cancellationToken).ConfigureAwait(false);
        await MirrorContext.ForEachAsync(before, (topic, token) => CheckTopicAsync(topic.Topic, token), cancellationToken)
            .ConfigureAwait(false);
        IReadOnlyList<MirrorCheck> checks = await PartitionComparison.RunAsync(
            _partitions.Where(_ => compare).OrderBy(each => each.Pair.Topic, StringComparer.Ordinal)
                .ThenBy(each => each.Pair.Partition),
            cancellationToken).ConfigureAwait(false);
        foreach (MirrorCheck check in checks.Where(each => !each.IsRight || each.DeletedCount + each.TrimmedCount > 0))
        {
            Action<string> add = check.IsRight ? _context.Warn : _reasons.Add;
            add($"{check.Topic}[{check.Partition}]: {check.Describe()}");
        }

        await CheckGroupsAsync(before.Select(each => each.Topic).ToHashSet(), cancellationToken).ConfigureAwait(false);
        await SourceSchedules.CheckAsync(_context, _reasons.Add, cancellationToken).ConfigureAwait(false);

        // In this order, a delayed message is found either while it waits or as a new message of its topic.
        await quiet.ConfigureAwait(false);
        if (await PendingDelays.DescribeAsync(_context, _log, cancellationToken).ConfigureAwait(false) is { } delays)
        {
            _reasons.Add(delays);
        }

        await _context.Source.Client.PreferLeaderAsync(cancellationToken).ConfigureAwait(false);

        // A transaction that began during the check keeps the end offsets from growing.
        await MirrorContext.ForEachAsync(
            before, (topic, token) => CheckTransactionsAsync(topic.Topic, TimeSpan.Zero, token), cancellationToken)
            .ConfigureAwait(false);
        Dictionary<string, long> ends =
            before.ToDictionary(each => each.Topic, each => each.Partitions.Sum(one => one.EndOffset));
        foreach (TopicDescription topic in await _context.ListTopicsAsync(cancellationToken).ConfigureAwait(false))
        {
            if (topic.Partitions.Sum(each => each.EndOffset) != ends.GetValueOrDefault(topic.Topic, -1))
            {
                _reasons.Add($"topic \"{topic.Topic}\" is still receiving messages on the source; move its producers");
            }
        }

        return new CutoverReport
        {
            Reasons = [.. _reasons.Distinct().Order(StringComparer.Ordinal)],
            Warnings = _context.Warnings,
            Topics = checks,
        };
    }

    private void ReportWeaker(string difference) => ReportWeaker(difference, "change the target");

    private void ReportWeaker(string difference, string remedies)
    {
        if (_acceptsWeaker)
        {
            _context.Warn(difference);
        }
        else
        {
            _reasons.Add($"{difference}; {remedies}, or add --accept-weaker-target (-AcceptWeakerTarget)");
        }
    }

    private async Task CheckTopicAsync(string topic, CancellationToken cancellationToken)
    {
        MirrorTopicState source = await _context.Source.FindTopicAsync(topic, cancellationToken).ConfigureAwait(false)
            ?? throw MirrorErrors.Changed(topic);
        if (await _context.Target.FindTopicAsync(topic, cancellationToken).ConfigureAwait(false) is not { } target
            || target.Description.Partitions.Count < source.Description.Partitions.Count)
        {
            _reasons.Add($"topic \"{topic}\" or some of its partitions are missing on the target; run the mirror");
            return;
        }

        var settings = new MirroredTopics(_context);
        settings.Compare(source.Description, target.Description, ReportWeaker);
        await settings.CompareConfigsAsync(source.Description, target.Description, ReportWeaker, cancellationToken).ConfigureAwait(false);
        await CheckTransactionsAsync(topic, QuietTime, cancellationToken).ConfigureAwait(false);
        await MirrorContext.ForEachAsync(
            source.Description.Partitions,
            (each, token) => CheckPartitionAsync(new PartitionPair(_context, source, target, each.Partition), token),
            cancellationToken).ConfigureAwait(false);
    }

    private async Task CheckTransactionsAsync(string topic, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (!await _context.Source.WaitUntilStableAsync(topic, timeout, cancellationToken).ConfigureAwait(false))
        {
            _reasons.Add($"topic \"{topic}\" has open transactions on the source, which hide the messages after them");
        }
    }

    private async Task CheckPartitionAsync(PartitionPair pair, CancellationToken cancellationToken)
    {
        MirrorCheckpoint checkpoint;
        try
        {
            checkpoint = await ResumePoint.FindAsync(pair, _log.Find(pair.Topic, pair.Partition), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownPosition)
        {
            _reasons.Add(error.Detail);
            return;
        }

        if (pair.Source.Description.CleanupPolicy != CleanupPolicies.Compact && pair.Topic != PlannedDelivery.WaitingTopic)
        {
            long uncounted = Math.Max(0, pair.SourceRange.FirstOffset - checkpoint.Next);
            checkpoint = checkpoint with { ExpiredCount = checkpoint.ExpiredCount + uncounted };
        }

        if (checkpoint.ExpiredCount > 0)
        {
            _context.Warn($"{pair.Name}: {checkpoint.ExpiredCount} offsets expired on the source before they were copied");
        }

        _partitions.Add((pair, checkpoint));
        var returned = new ReturnedCopies(pair, checkpoint);
        await foreach (Message message in pair.ReadSourceAsync(checkpoint.Next, long.MaxValue, cancellationToken)
            .ConfigureAwait(false))
        {
            if (MirrorCopy.FindMark(message) is not { } mark
                || !await returned.SkipAsync(message, mark, cancellationToken).ConfigureAwait(false))
            {
                _reasons.Add(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{pair.Name} is not copied from offset {message.Offset} on; run the mirror until it reports nothing left"));
                return;
            }
        }
    }

    private async Task CheckGroupsAsync(HashSet<string> topics, CancellationToken cancellationToken)
    {
        var groups = new GroupMirror(_context);
        var all = new List<(GroupDescription Source, GroupDescription? Target)>();
        foreach (GroupDescription group in await groups.ListAsync(topics, cancellationToken).ConfigureAwait(false))
        {
            GroupDescription? onTarget = await groups.FindAsync(_context.Target, group.Group, cancellationToken)
                .ConfigureAwait(false);
            all.Add((group, onTarget));
            groups.WarnOfState(group, onTarget);
            if (QueueLosses.Describe(group) is { } losses)
            {
                _reasons.Add(losses);
            }

            if (groups.StartLimits.FindDifference(group, onTarget) is { } difference)
            {
                _reasons.Add(difference);
            }

            // Kafka keeps the offsets of a group that has consumers, so a group that was moved as documented passes.
            if (_context.Target.IsKafka && onTarget is { Members.Count: 0 } && group.Members.Count == 0)
            {
                ReportWeaker(
                    $"group {group.Group} has no consumers on the target, where its offsets expire after offsets.retention.minutes "
                    + "(7 days by default)",
                    "start its consumers there, delete the group on the source");
            }

            HashSet<(string, int)> known =
                [.. (onTarget?.Partitions ?? []).Where(each => each.Offset >= 0).Select(each => (each.Topic, each.Partition))];
            if (group.Members.Count > 0)
            {
                _reasons.Add($"group {group.Group} still has consumers on the source; move them");
            }
            else if (group.Partitions.FirstOrDefault(
                each => topics.Contains(each.Topic) && each.Offset is not null
                    && !known.Contains((each.Topic, each.Partition))) is { } lacking)
            {
                _reasons.Add(
                    $"group {group.Group} has no offset in {lacking.Topic}[{lacking.Partition}] on the target; "
                    + "mirror the groups, or delete the group on the source");
            }
        }

        await MirrorContext.ForEachAsync(
            _partitions, (each, token) => CheckGapsAsync(each.Pair, each.Checkpoint, token), cancellationToken)
            .ConfigureAwait(false);

        async Task CheckGapsAsync(PartitionPair pair, MirrorCheckpoint checkpoint, CancellationToken token)
        {
            (await GroupGaps.DescribeExpiredAsync(pair, checkpoint, GroupMirror.PositionsIn(pair, all), token)
                .ConfigureAwait(false)).ForEach(_reasons.Add);
            foreach (GroupPosition idle in
                GroupMirror.PositionsIn(pair, all.Where(each => each.Target is { Members.Count: 0 })))
            {
                await GroupGaps.WarnIfAheadAsync(pair, checkpoint, idle, token).ConfigureAwait(false);
            }

            foreach (GroupPosition queue in
                GroupMirror.PositionsIn(pair, all.Where(each => each is { Source.Jobs: not null, Target: not null })))
            {
                if (await GroupGaps.IsBehindAsync(pair, checkpoint, queue, token).ConfigureAwait(false))
                {
                    _reasons.Add(
                        $"queue {queue.Group} is behind on the target, where finished jobs would run again; "
                        + "mirror the groups, or reset it there");
                }
            }
        }
    }
}
