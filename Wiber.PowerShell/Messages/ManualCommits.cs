using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Implements <c>$_.Commit()</c>. In a sequential pipeline it commits a message and all earlier ones. In a parallel pipeline, or from
/// another runspace, messages finish in any order, so it commits only up to the first unfinished one. After the consumer has left,
/// commits are sent without a member, which an empty group accepts.
/// </summary>
/// <param name="consumer">The consumer.</param>
/// <param name="open">Opens a client of the cluster.</param>
/// <param name="isParallel">Whether the pipeline contains ForEach-Object -Parallel.</param>
internal sealed class ManualCommits(GroupConsumer consumer, Func<WiberClient> open, bool isParallel)
{
    private readonly Guid _session = Session.Id;
    private readonly Dictionary<int, FinishedRanges> _partitions = [];

    // Never disposed, because any commit may be the last. Its connections close when they are idle.
    private readonly Lazy<WiberClient> _client = new(open);
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isLeaving;

    /// <summary>Registers a message that is about to be written to the pipeline, and returns the action that commits it.</summary>
    public Action Track(Message message)
    {
        if (!_partitions.TryGetValue(message.Partition, out FinishedRanges? ranges) || message.Offset < ranges.DeliveredEnd)
        {
            // The partition is new, or is delivered again after a rebalance.
            _partitions[message.Partition] = ranges = new FinishedRanges(message.Offset);
        }

        long? groupStart = consumer.FindStartOffset(message);
        long start = ranges.DeliveredEnd;
        ranges.DeliveredEnd = message.Offset + 1;
        return () =>
        {
            long finished = ranges.Finish(start, message.Offset + 1, isCumulative: !isParallel && Session.Id == _session);
            if (finished <= message.Offset)
            {
                // Another member may have finished the earlier messages while it owned the partition.
                finished = ranges.SkipTo(Task.Run(() => FindCommittedAsync(message)).GetAwaiter().GetResult());
            }

            if (finished > message.Offset)
            {
                Task.Run(() => CommitAsync(message, finished, groupStart)).GetAwaiter().GetResult();
            }
        };
    }

    /// <summary>Closes the consumer. Commits that arrive meanwhile wait until it has left the group.</summary>
    public async Task LeaveAsync(TimeSpan timeout)
    {
        _isLeaving = true;
        try
        {
            await consumer.CloseAsync(timeout).ConfigureAwait(false);
        }
        finally
        {
            _left.TrySetResult();
        }
    }

    private async Task<long> FindCommittedAsync(Message message)
    {
        GroupDescription group = await _client.Value.GetGroupAsync(consumer.Group).ConfigureAwait(false);
        return group.Partitions
            .FirstOrDefault(each => each.Topic == message.Topic && each.Partition == message.Partition)?.Offset ?? 0;
    }

    /// <summary>
    /// Without a member, the cluster cannot tell that the topic was recreated or restored since the message was received.
    /// </summary>
    private async Task<bool> IsReplacedAsync(Message message)
    {
        FetchAnswer page = await _client.Value.FetchPageAsync(
            message.Topic, new(FetchStart.At(message.Offset), Limit: 1), message.Partition).ConfigureAwait(false);
        return page.Messages is [var stored] && stored.Offset == message.Offset && stored.Timestamp != message.Timestamp;
    }

    private async Task CommitAsync(Message message, long finished, long? groupStart)
    {
        try
        {
            if (!_isLeaving)
            {
                await consumer.CommitAsync(message with { Offset = finished - 1 }).ConfigureAwait(false);
                return;
            }
        }
        catch (Exception error) when (_isLeaving && error is WiberApiException or ObjectDisposedException)
        {
            // The consumer left during the commit, which is repeated below.
        }

        await _left.Task.ConfigureAwait(false);
        if (await IsReplacedAsync(message).ConfigureAwait(false))
        {
            throw new WiberApiException(
                WiberErrorCodes.UnknownPosition,
                null,
                $"cannot commit {message.Topic}[{message.Partition}]@{message.Offset}: the topic was recreated or restored "
                + "after the message was received, so the offset belongs to another message; receive the messages again");
        }

        var offset = new CommitOffset { Topic = message.Topic, Partition = message.Partition, Offset = finished, StartOffset = groupStart };
        CommitAnswer answer = await _client.Value.CommitAsync(consumer.Group, new GroupCommit { Offsets = [offset] }).ConfigureAwait(false);
        if (answer.Refused is [var refused, ..])
        {
            throw new WiberApiException(
                refused.Code,
                null,
                $"the commit of {message.Topic}[{message.Partition}]@{message.Offset} for group {consumer.Group} was rejected "
                + $"({refused.Code}); commit while Receive-WiberMessage is still running, or when the group has no members");
        }
    }
}

/// <summary>
/// The finished offsets of one partition, as merged ranges, so that memory grows only with the gaps between them. The range of a message
/// starts after the message delivered before it, and so includes offsets that were deleted or skipped.
/// </summary>
/// <param name="first">The offset of the first delivered message.</param>
internal sealed class FinishedRanges(long first)
{
    private readonly Dictionary<long, long> _endByStart = [];
    private readonly Dictionary<long, long> _startByEnd = [];
    private long _finishedEnd = first;

    /// <summary>The offset after the last delivered message. Only the pipeline's thread uses it.</summary>
    public long DeliveredEnd { get; set; } = first;

    /// <summary>Marks everything before the group's committed offset as finished. Thread-safe.</summary>
    /// <returns>The offset of the first unfinished message.</returns>
    public long SkipTo(long committed)
    {
        lock (_endByStart)
        {
            if (committed > _finishedEnd)
            {
                _finishedEnd = committed;
                foreach ((long start, long end) in _endByStart.Where(range => range.Key <= committed).ToArray())
                {
                    _endByStart.Remove(start);
                    _startByEnd.Remove(end);
                    _finishedEnd = Math.Max(_finishedEnd, end);
                }
            }

            return _finishedEnd;
        }
    }

    /// <summary>Marks a range as finished, or everything up to its end. Thread-safe.</summary>
    /// <returns>The offset of the first unfinished message.</returns>
    public long Finish(long start, long end, bool isCumulative)
    {
        lock (_endByStart)
        {
            if (end <= _finishedEnd)
            {
                return _finishedEnd;
            }

            if (_endByStart.Remove(end, out long laterEnd))
            {
                _startByEnd.Remove(laterEnd);
                end = laterEnd;
            }

            if (_startByEnd.Remove(start, out long earlierStart))
            {
                _endByStart.Remove(earlierStart);
                start = earlierStart;
            }

            if (isCumulative || start <= _finishedEnd)
            {
                _finishedEnd = end;
            }
            else if (!_endByStart.ContainsKey(start) && _startByEnd.TryAdd(end, start))
            {
                // A message that is committed twice must not shorten the range that already contains it.
                _endByStart.Add(start, end);
            }

            return _finishedEnd;
        }
    }
}
