using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Republishes a dead letter to its original topic and partition, where the group that dead-lettered it receives it again,
    /// and deletes it from the dead-letter topic. If the call fails partway, it is safe to retry: the message is stored once.
    /// A compacted topic rejects it, because it would replace the current value of its key.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public async Task<SentBackLetter> SendBackAsync(DeadLetter letter, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(letter);
        OutgoingMessage original = letter.ToOriginal();
        PublishAnswer stored;
        try
        {
            stored = await PublishAsync(
                letter.Topic, original, partition: letter.Partition, cancellationToken: cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == "unknown_partition")
        {
            // The topic was recreated with fewer partitions.
            stored = await PublishAsync(letter.Topic, original, cancellationToken: cancellationToken).ConfigureAwait(false);
        }

        Message message = letter.Message;
        try
        {
            await DeleteMessageAsync(
                message.Topic, message.Partition, message.Offset, cancellationToken).ConfigureAwait(false);
            return new SentBackLetter(stored, IsRemoved: true);
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.Forbidden or "too_many_deleted")
        {
            return new SentBackLetter(stored, IsRemoved: false);
        }
    }

    /// <summary>
    /// The warning about sending back the letter of a cancelled job, or null. Call it before the letter is sent back.
    /// </summary>
    internal async Task<string?> FindSendBackWarningAsync(DeadLetter letter, CancellationToken cancellationToken)
    {
        try
        {
            JobRange position = new() { Topic = letter.Topic, Partition = letter.Partition, Offset = letter.Offset };
            return await SendJobsAsync(letter.Group, "status", [position], cancellationToken).ConfigureAwait(false)
                is [{ Status: JobStatus.Cancelled, LastError: not null } job]
                ? TerminalText.Escape($"job {JobNames.Of(job)} of queue {job.Queue} was cancelled, and runs again")
                : null;
        }
        catch (Exception error) when (error is WiberApiException { IsTransient: false } or ArgumentException)
        {
            // The group is not a queue, or the caller may not see it.
            return null;
        }
    }
}

/// <summary>Represents the result of republishing a dead letter.</summary>
/// <param name="Stored">The new position of the message.</param>
/// <param name="IsRemoved">
/// Whether the dead letter was deleted. False if the token may only publish, or if the limit on deleted messages has been
/// reached.
/// </param>
public sealed record SentBackLetter(PublishAnswer Stored, bool IsRemoved);
