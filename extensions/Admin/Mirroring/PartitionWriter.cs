using System.Net;
using Wiber.Client;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// Writes the copies of a partition and its checkpoint: in one transaction if the target has transactions, and otherwise the
/// copies first, which <see cref="ResumePoint.RecoverAsync"/> finds after a crash.
/// </summary>
internal sealed class PartitionWriter(PartitionPair pair, CheckpointLog log, MirrorCheckpoint? stored)
{
    private const int CheckpointBytes = 1_024;

    /// <summary>Leaves room for headers below the size limit of a request.</summary>
    private const int BatchBytesMax = 4 << 20;

    /// <summary>Without transactions, the checkpoint topic may be uncompacted.</summary>
    private const long SaveIntervalMs = 1_000;

    /// <summary>Wiber does not accept delayed messages in a transaction.</summary>
    private readonly TransactionWriter? _transactions = pair.Topic == PlannedDelivery.WaitingTopic ? null : log.Transactions;

    private MirrorCheckpoint? _stored = stored;
    private long _savedAt;
    private int _generation;

    public bool IsTransactional => _transactions is not null;

    /// <summary>The size at which a batch is full.</summary>
    public int BatchBytes => Math.Min(BatchBytesMax, _transactions?.BytesWanted ?? BatchBytesMax);

    /// <summary>Stores a checkpoint without copies, unless it is stored already.</summary>
    public async Task SaveAsync(MirrorCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        if (checkpoint != _stored)
        {
            await (_transactions is null
                ? log.PublishAsync([CheckpointLog.ToMessage(pair.Topic, pair.Partition, checkpoint)], cancellationToken)
                : _transactions.CommitAsync([Encode(checkpoint)], cancellationToken)).ConfigureAwait(false);
            (_stored, _savedAt) = (checkpoint, Environment.TickCount64);
        }
    }

    /// <summary>Stores copies.</summary>
    /// <param name="copies">The copies.</param>
    /// <param name="bytes">Their approximate size.</param>
    /// <param name="before">The current checkpoint.</param>
    /// <param name="after">The checkpoint after the copies.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The target rejected the copies.</exception>
    /// <exception cref="ArgumentException">A copy exceeds a limit.</exception>
    public async Task<WrittenCopies> WriteAsync(
        List<OutgoingMessage> copies,
        int bytes,
        MirrorCheckpoint before,
        MirrorCheckpoint after,
        CancellationToken cancellationToken)
    {
        if (_transactions is not null)
        {
            ReadOnlyMemory<byte> frame = WiberClient.EncodeFrame(pair.Topic, pair.Partition, copies, bytes);
            await _transactions.CommitAsync([frame, Encode(after)], cancellationToken).ConfigureAwait(false);
            _stored = after;
            return new WrittenCopies(after, copies.Count);
        }

        PublishIdentity identity = Identify(before, copies[0]);
        OutgoingMessage[] numbered = [.. copies.Select(each => each with { FirstTry = identity })];
        if (await pair.Calls.RunAsync(() => PublishAsync(numbered, cancellationToken), cancellationToken).ConfigureAwait(false)
            is not { } result)
        {
            MirrorCheckpoint recovered = await ResumePoint.RecoverAsync(pair, before, cancellationToken).ConfigureAwait(false);

            // The sequence number is taken, but the target has no copies for it.
            _generation += recovered.Next == before.Next ? 1 : 0;
            return new WrittenCopies(recovered, StoredCount: null);
        }

        int count = result.Status == "duplicate" ? copies.Count : result.StoredCount ?? copies.Count;
        after = result is { Status: "stored", BaseOffset: { } first } ? after with { TargetNext = first + count } : after;
        if (Environment.TickCount64 - _savedAt >= SaveIntervalMs)
        {
            await SaveAsync(after, cancellationToken).ConfigureAwait(false);
        }

        return new WrittenCopies(after, count);
    }

    private ReadOnlyMemory<byte> Encode(MirrorCheckpoint checkpoint) => WiberClient.EncodeFrame(
        CheckpointLog.Topic, 0, [CheckpointLog.ToMessage(pair.Topic, pair.Partition, checkpoint)], CheckpointBytes);

    /// <summary>
    /// Numbers a batch by its first source offset, so that Wiber stores it once, whichever mirror sends it. The Kafka bridge
    /// would repeat its earlier response for a known number, so there each batch has a new producer id.
    /// </summary>
    private PublishIdentity Identify(MirrorCheckpoint checkpoint, OutgoingMessage first)
    {
        ulong producer = pair.Context.Target.IsKafka
            ? (ulong)Random.Shared.NextInt64()
            : Convert.ToUInt64(MirrorCopy.ShortHash($"{checkpoint.Tag}/{checkpoint.TargetStart}/{_generation}"), 16);
        return new PublishIdentity(producer | 1, Convert.ToUInt64(first.HeaderList![^1].Value, 10) + 1, pair.Partition);
    }

    /// <summary>Returns null if the target may have stored some of the copies.</summary>
    private async Task<BatchPublishAnswer?> PublishAsync(OutgoingMessage[] copies, CancellationToken cancellationToken)
    {
        try
        {
            return await pair.Context.Target.Client
                .PublishCopiesAsync(pair.Topic, pair.Partition, copies, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (pair.Context.Target.IsKafka
            ? error.Code == "partly_stored" || error.InnerException is WiberApiException { Code: "partly_stored" }
                || error.Status == (int)HttpStatusCode.GatewayTimeout
            : error.Code is "sequence_reused" or WiberErrorCodes.SequenceTooOld)
        {
            return null;
        }
    }
}

/// <summary>The result of writing copies.</summary>
/// <param name="Checkpoint">The checkpoint to continue from.</param>
/// <param name="StoredCount">The number of copies stored, or null if the checkpoint had to be recovered from the target.</param>
internal readonly record struct WrittenCopies(MirrorCheckpoint Checkpoint, int? StoredCount);
