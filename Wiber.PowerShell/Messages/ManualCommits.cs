using Wiber.Client;
using Wiber.Client.Consuming;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Implements <c>$_.Commit()</c> in a group. After the consumer has left, commits are sent without a member, which an empty group accepts.
/// </summary>
/// <param name="consumer">The consumer.</param>
/// <param name="open">Opens a client of the cluster.</param>
/// <param name="session">The session whose sent messages must be acknowledged before a commit.</param>
internal sealed class ManualCommits(GroupConsumer consumer, Func<WiberClient> open, Guid session)
{
    // Never disposed, because any commit may be the last. Its connections close when they are idle.
    private readonly Lazy<WiberClient> _client = new(open);
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isLeaving;

    /// <summary>Returns the action that commits a message that is about to be written to the pipeline.</summary>
    public Action Track(Message message)
    {
        OwnedPartition? owner = consumer.FindOwner(message);
        return () => Task.Run(() => CommitAsync(message, owner)).GetAwaiter().GetResult();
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

    /// <summary>
    /// Without a member, the cluster cannot tell that the topic was recreated or restored since the message was received.
    /// </summary>
    private async Task<bool> IsReplacedAsync(Message message)
    {
        FetchAnswer page = await _client.Value.FetchPageAsync(
            message.Topic, new(FetchStart.At(message.Offset), Limit: 1) { EndsAtStableOffset = true }, message.Partition)
            .ConfigureAwait(false);
        return page.Messages is [var stored] && stored.Offset == message.Offset && stored.Timestamp != message.Timestamp;
    }

    private async Task CommitAsync(Message message, OwnedPartition? owner)
    {
        // Outside the try block, so that a rejected send is not mistaken for the consumer's leaving.
        await OpenSenders.FlushAsync(session, CancellationToken.None).ConfigureAwait(false);
        try
        {
            if (!_isLeaving)
            {
                await consumer.CommitAsync(message).ConfigureAwait(false);
                return;
            }
        }
        catch (Exception error) when (_isLeaving && error is WiberApiException or ObjectDisposedException)
        {
            // The consumer left during the commit, which is repeated below.
        }

        await _left.Task.ConfigureAwait(false);
        long finished = owner?.Finished.Finish(message.Offset, message.Offset + 1) ?? 0;
        if (owner is null || finished <= message.Offset)
        {
            return;
        }

        if (await IsReplacedAsync(message).ConfigureAwait(false))
        {
            throw new WiberApiException(
                WiberErrorCodes.UnknownPosition,
                null,
                $"cannot commit {message.Topic}[{message.Partition}]@{message.Offset}: the topic was recreated or restored "
                + "after the message was received, so the offset belongs to another message; receive the messages again");
        }

        CommitOffset offset = owner.At(finished) with { TopicNumber = null };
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
