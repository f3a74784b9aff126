using Wiber.Protocol.Text;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>The maximum number of a caller's deletions in flight. Each takes a connection, and concurrent ones share a commit.</summary>
    internal const int DeletionsMax = 16;

    private const int SendBackBytes = 512 * 1024;

    /// <summary>
    /// Republishes a dead letter to its original topic and partition, where the group that dead-lettered it receives it again,
    /// and deletes it from the dead-letter topic. If the call fails partway, it is safe to retry: the message is stored once.
    /// A compacted topic rejects it, because it would replace the current value of its key.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public async Task<SentBackLetter> SendBackAsync(DeadLetter letter, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(letter);
        return (await SendBackAsync([letter], cancellationToken).ConfigureAwait(false))[0];
    }

    /// <summary>Sends letters back in batches. Those of a partition keep their order, and none is deleted until all are republished.</summary>
    internal async Task<SentBackLetter[]> SendBackAsync(IReadOnlyList<DeadLetter> letters, CancellationToken cancellationToken)
    {
        var stored = new PublishAnswer[letters.Count];
        foreach (IGrouping<(string Topic, int Partition), int> target in Enumerable.Range(0, letters.Count)
            .GroupBy(i => (letters[i].Topic, letters[i].Partition)))
        {
            long largest = target.Max(i => letters[i].ToOriginal().EstimateSize());
            foreach (int[] batch in target.Chunk((int)Math.Max(1, SendBackBytes / (largest + 1))))
            {
                OutgoingMessage[] originals = Array.ConvertAll(batch, i => letters[i].ToOriginal());
                IReadOnlyList<PublishAnswer> results =
                    await RepublishAsync(target.Key.Topic, target.Key.Partition, originals, cancellationToken).ConfigureAwait(false);
                for (int i = 0; i < batch.Length; i++)
                {
                    stored[batch[i]] = results[i];
                }
            }
        }

        var sent = new SentBackLetter[letters.Count];
        await Parallel.ForAsync(
            0,
            letters.Count,
            new ParallelOptions { MaxDegreeOfParallelism = DeletionsMax, CancellationToken = cancellationToken },
            async (i, token) => sent[i] = new(stored[i], await TryDeleteAsync(letters[i].Message, token).ConfigureAwait(false)))
            .ConfigureAwait(false);
        return sent;
    }

    /// <summary>
    /// The warning about sending back the letter of a cancelled job, or null. Call it before the letter is sent back.
    /// </summary>
    internal async Task<string?> FindSendBackWarningAsync(DeadLetter letter, CancellationToken cancellationToken) =>
        (await FindSendBackWarningsAsync([letter], cancellationToken).ConfigureAwait(false)).GetValueOrDefault(letter);

    /// <summary>Returns the letters that have a <see cref="FindSendBackWarningAsync">warning</see>.</summary>
    internal async Task<Dictionary<DeadLetter, string>> FindSendBackWarningsAsync(
        IEnumerable<DeadLetter> letters, CancellationToken cancellationToken)
    {
        var warnings = new Dictionary<DeadLetter, string>(ReferenceEqualityComparer.Instance);
        var batches = new Queue<DeadLetter[]>(letters.GroupBy(each => (each.Group, each.Topic, each.Partition), (_, same) => same.ToArray()));
        while (batches.TryDequeue(out DeadLetter[]? batch))
        {
            try
            {
                IEnumerable<JobRange> positions =
                    batch.Select(each => new JobRange { Topic = each.Topic, Partition = each.Partition, Offset = each.Offset });
                IReadOnlyList<QueueJob> jobs = await SendJobsAsync(batch[0].Group, "status", positions, cancellationToken).ConfigureAwait(false);
                foreach ((DeadLetter letter, QueueJob job) in batch.Zip(jobs))
                {
                    if (job is { Status: JobStatus.Cancelled, LastError: not null })
                    {
                        warnings[letter] = TerminalText.Escape($"job {JobNames.Of(job)} of queue {job.Queue} was cancelled, and runs again");
                    }
                }
            }
            catch (WiberApiException error) when (batch.Length > 1 && error.Code == WiberErrorCodes.OffsetOutOfRange)
            {
                // Some letters are of an earlier topic with this name, and must not hide the state of the others.
                Array.ForEach(batch, letter => batches.Enqueue([letter]));
            }
            catch (Exception error) when (error is WiberApiException { IsTransient: false } or ArgumentException)
            {
                // The group is not a queue, or the caller may not see it.
            }
        }

        return warnings;
    }

    private async Task<IReadOnlyList<PublishAnswer>> RepublishAsync(
        string topic, int partition, OutgoingMessage[] originals, CancellationToken cancellationToken)
    {
        try
        {
            return await PublishAsync(topic, originals, partition: partition, cancellationToken: cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == "unknown_partition")
        {
            // The topic was recreated with fewer partitions.
            return await PublishAsync(topic, originals, cancellationToken: cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryDeleteAsync(Message letter, CancellationToken cancellationToken)
    {
        try
        {
            await DeleteMessageAsync(letter.Topic, letter.Partition, letter.Offset, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (WiberApiException error) when (error is { IsTransient: false, Status: >= 400 and < 500 })
        {
            // An earlier call that failed partway may have deleted it.
            return error.Code == WiberErrorCodes.UnknownMessage;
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
