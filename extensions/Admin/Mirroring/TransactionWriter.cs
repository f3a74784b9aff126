using System.Collections.Concurrent;
using System.Net;
using Wiber.Client;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// Commits batches in transactions on the target. A transactional id has one transaction in flight, so the writes that queue
/// during a commit share the next one.
/// </summary>
internal sealed class TransactionWriter
{
    private const int WritesMax = 32;
    private const int BytesMax = 6 << 20;
    private const int BytesMin = 256 << 10;

    /// <summary>Kafka aborts a transaction after 30 s even if its bytes keep arriving, so the size follows the rate.</summary>
    private const int CommitMsWanted = 5_000;

    private static readonly TimeSpan AbortBackoff = TimeSpan.FromMilliseconds(200);

    private readonly MirrorContext _context;
    private readonly ConcurrentQueue<Write> _queue = new();
    private readonly SemaphoreSlim _turn = new(1);
    private TransactionEpoch _epoch;
    private volatile int _bytesWanted;

    /// <summary>Set while the outcome of a commit is unknown. Another commit in its epoch would count as a resend.</summary>
    private bool _isInDoubt;

    private TransactionWriter(MirrorContext context, string id, TransactionEpoch epoch) =>
        (_context, Id, _epoch, _bytesWanted) = (context, id, epoch, context.Target.IsKafka ? BytesMin : BytesMax);

    /// <summary>The transactional id.</summary>
    public string Id { get; }

    /// <summary>How many bytes the next transaction should have at most.</summary>
    public int BytesWanted => _bytesWanted;

    /// <summary>Returns the size for the next transaction. The duration of a small one shows only the latency.</summary>
    public static int NextSize(int wanted, int sent, long elapsedMs) => sent < wanted / 2 && elapsedMs < CommitMsWanted
        ? wanted
        : (int)Math.Clamp((long)sent * CommitMsWanted / Math.Max(elapsedMs, 1), BytesMin, BytesMax);

    /// <summary>Takes over a transactional id. Returns null if the target has no transactions, or does not permit them.</summary>
    /// <param name="context">The mirror.</param>
    /// <param name="id">The transactional id.</param>
    /// <param name="isExpected">Whether an earlier mirror used transactions, so that they are worth waiting for.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public static async Task<TransactionWriter?> TryOpenAsync(
        MirrorContext context, string id, bool isExpected, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                TransactionEpoch epoch =
                    await context.Target.Client.InitTransactionsAsync(id, null, cancellationToken).ConfigureAwait(false);
                return new TransactionWriter(context, id, epoch);
            }
            catch (WiberApiException error) when (error.Code == "not_ready" && isExpected)
            {
                context.Report($"the mirror is waiting to retry: {error.Detail}");
            }
            catch (WiberApiException error)
                when (error.Code is "not_ready" or WiberErrorCodes.Forbidden or WiberErrorCodes.NeedsWiber
                || (HttpStatusCode?)error.Status is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed)
            {
                // Wiber deduplicates the batches of a mirror by their sequence numbers.
                if (context.Target.IsKafka)
                {
                    context.Warn($"copying without transactions, so a killed mirror can leave duplicates: {error.Detail}");
                }

                return null;
            }
        }
    }

    /// <summary>Stores framed batches atomically.</summary>
    /// <exception cref="WiberApiException">The target rejected a batch, or another mirror has fenced this one.</exception>
    public async Task CommitAsync(ReadOnlyMemory<byte>[] frames, CancellationToken cancellationToken)
    {
        var write = new Write(frames);
        _queue.Enqueue(write);
        while (!write.IsDone)
        {
            await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                if (!write.IsDone)
                {
                    await CommitQueuedAsync(cancellationToken).ConfigureAwait(false);
                }
            }
            finally
            {
                _turn.Release();
            }
        }

        if (write.Error is { } error)
        {
            throw error;
        }
    }

    private async Task CommitQueuedAsync(CancellationToken cancellationToken)
    {
        if (_isInDoubt)
        {
            throw new WiberApiException(MirrorErrors.Fenced, null, "the mirror's last transaction was interrupted");
        }

        var writes = new List<Write>();
        while (writes.Count < WritesMax && _queue.TryPeek(out Write? next)
            && (writes.Count == 0 || writes.Sum(each => each.Bytes) + next.Bytes <= _bytesWanted) && _queue.TryDequeue(out next))
        {
            writes.Add(next);
        }

        _isInDoubt = true;
        long start = Environment.TickCount64;
        WiberApiException? error = await TryCommitAsync(writes, cancellationToken).ConfigureAwait(false);
        if (_context.Target.IsKafka && error is null)
        {
            _bytesWanted = NextSize(_bytesWanted, writes.Sum(each => each.Bytes), Environment.TickCount64 - start);
        }

        foreach (Write write in writes)
        {
            // Each write is retried alone to find the one that was rejected.
            write.Error = error is null || writes.Count == 1
                ? error
                : await TryCommitAsync([write], cancellationToken).ConfigureAwait(false);
            write.IsDone = true;
        }

        _isInDoubt = false;
    }

    /// <summary>Returns the reason why the target rejected the writes, or null if they are committed.</summary>
    private async Task<WiberApiException?> TryCommitAsync(List<Write> writes, CancellationToken cancellationToken)
    {
        byte[] body = GC.AllocateUninitializedArray<byte>(writes.Sum(each => each.Bytes));
        int length = 0;
        foreach (ReadOnlyMemory<byte> frame in writes.SelectMany(each => each.Frames))
        {
            frame.CopyTo(body.AsMemory(length));
            length += frame.Length;
        }

        WiberClient client = _context.Target.Client;
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                _epoch = await _context.Calls.RunAsync(
                    () => client.CommitTransactionAsync(Id, _epoch, body, areCopies: true, cancellationToken),
                    cancellationToken).ConfigureAwait(false);
                return null;
            }
            catch (WiberApiException error) when (error.Code != MirrorErrors.Fenced)
            {
                bool isRejected = error.Status is not null && error.Code != WiberErrorCodes.InvalidAnswer;
                if (!isRejected)
                {
                    throw;
                }

                _epoch = await _context.Calls.RunAsync(
                    () => client.InitTransactionsAsync(Id, _epoch, cancellationToken), cancellationToken).ConfigureAwait(false);
                if (error.Code != "transaction_aborted")
                {
                    return error;
                }

                if (isFirst)
                {
                    _context.Report($"the mirror is retrying a transaction: {error.Detail}");
                }
            }

            await Task.Delay(AbortBackoff, cancellationToken).ConfigureAwait(false);
        }
    }

    private sealed class Write(ReadOnlyMemory<byte>[] frames)
    {
        public ReadOnlyMemory<byte>[] Frames => frames;

        public int Bytes { get; } = frames.Sum(each => each.Length);

        public bool IsDone { get; set; }

        public WiberApiException? Error { get; set; }
    }
}
