using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Api;

namespace Wiber.Client.Mirroring;

/// <summary>
/// Mirrors one partition, batch by batch. Progress is derived from the last copy on the target, so mirroring resumes after any
/// failure without loss or duplicates.
/// </summary>
public sealed class MirroredPartition
{
    private const int PageMessages = 5_000;
    private const int BatchMessagesMax = 5_000;

    /// <summary>With headers and the rest it stays below what a node takes.</summary>
    private const long BatchBytesMax = 4 << 20;

    private static readonly TimeSpan FollowWait = TimeSpan.FromSeconds(2);

    /// <summary>
    /// What an earlier mirror had sent to a Kafka cluster when it was killed may still be on its way, and is waited for. Wiber's nodes know a
    /// batch that comes again by its number.
    /// </summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(1);

    private readonly MirrorSide _source;
    private readonly MirrorSide _target;
    private readonly ulong _producer;

    /// <summary>Read by those who translate offsets while it is copied, so it is one object.</summary>
    private volatile LastCopy? _last;

    private int _batchMessagesMax = BatchMessagesMax;
    private ulong _batches;

    internal MirroredPartition(MirrorSide source, MirrorSide target, string cluster, string topic, int partition, Action<string> report)
    {
        (_source, _target) = (source, target);
        (Topic, Partition) = (topic, partition);
        Calls = new PatientCalls($"{topic}[{partition}]", report);
        byte[] name = SHA256.HashData(Encoding.UTF8.GetBytes($"mirror of {topic} from {cluster}"));
        _producer = BinaryPrimitives.ReadUInt64LittleEndian(name) | 1;
    }

    /// <summary>Gets the topic.</summary>
    public string Topic { get; }

    /// <summary>Gets the partition.</summary>
    public int Partition { get; }

    /// <summary>Gets the next source offset to copy. All earlier messages are on the target.</summary>
    public long Next { get; private set; }

    /// <summary>Gets the last known end offset of the source.</summary>
    public long End { get; private set; }

    /// <summary>Gets the number of messages copied.</summary>
    public long CopiedCount { get; private set; }

    /// <summary>Gets the number of messages that the target deduplicated by ID.</summary>
    public long KnownCount { get; private set; }

    /// <summary>For what is asked of this partition, at either side.</summary>
    internal PatientCalls Calls { get; }

    /// <summary>
    /// The last copy; null if there is none. In a Kafka cluster it is looked up: where others publish too, the copies of a batch may have their
    /// messages between them, and the answer tells only where the first one is.
    /// </summary>
    internal Task<LastCopy?> GetLastCopyAsync(CancellationToken cancellationToken) => _target.IsKafka
        ? Calls.RunAsync(() => FindLastCopyAsync(cancellationToken), cancellationToken)
        : Task.FromResult(_last);

    /// <summary>Finds out how far an earlier mirror came.</summary>
    internal async Task FindPlaceAsync(CancellationToken cancellationToken)
    {
        LastCopy? last = await FindLastCopyAsync(cancellationToken).ConfigureAwait(false);
        for (LastCopy? before = null; _target.IsKafka && last != before;)
        {
            before = last;
            await Task.Delay(SettleTime, cancellationToken).ConfigureAwait(false);
            last = await FindLastCopyAsync(cancellationToken).ConfigureAwait(false);
        }

        _last = last;
        Next = last is null ? 0 : last.Source + 1;
        FetchAnswer end = await _source.Client.FetchAsync(
            Topic, FetchStart.Latest, limit: 1, partition: Partition, cancellationToken: cancellationToken).ConfigureAwait(false);
        End = end.NextOffset;
    }

    /// <summary>Copies up to the end of the source, or goes on with what comes until it is cancelled.</summary>
    internal async Task CopyAsync(bool isFollowing, CancellationToken cancellationToken)
    {
        Task<FetchAnswer>? coming = null;
        while (true)
        {
            Task<FetchAnswer>? fetched = coming;
            coming = null;
            FetchAnswer page = await Calls.RunAsync(
                () => Interlocked.Exchange(ref fetched, null) ?? FetchAsync(Next, isFollowing, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            End = Math.Max(End, page.EndOffset);
            Message[] messages = [.. page.Messages.Where(message => message.Offset >= Next)];
            if (messages.Length > 0)
            {
                // The next page comes while this one is published.
                coming = FetchAsync(page.NextOffset, isFollowing, cancellationToken);
            }

            bool isWhole = true;
            for (int first = 0; isWhole && first < messages.Length;)
            {
                int count = CountBatch(messages.AsSpan(first));
                isWhole = await TryPublishAsync(messages[first..(first + count)], cancellationToken).ConfigureAwait(false);
                first += count;
            }

            if (!isWhole)
            {
                await ((Task)coming!).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                coming = null;
                continue;
            }

            Next = Math.Max(Next, page.NextOffset);
            if (!isFollowing && messages.Length == 0 && page.Complete is not false)
            {
                return;
            }
        }
    }

    private int CountBatch(ReadOnlySpan<Message> messages)
    {
        long bytes = 0;
        int count = 0;
        while (count < messages.Length && count < _batchMessagesMax && (count == 0 || bytes < BatchBytesMax))
        {
            bytes += messages[count].GetStoredPayload().Length;
            count++;
        }

        return count;
    }

    private Task<FetchAnswer> FetchAsync(long from, bool isFollowing, CancellationToken cancellationToken) => _source.Client.FetchAsync(
        Topic,
        FetchStart.At(from),
        PageMessages,
        isFollowing ? FollowWait : null,
        Partition,
        cancellationToken: cancellationToken);

    private async Task<LastCopy?> FindLastCopyAsync(CancellationToken cancellationToken)
    {
        string? before = null;
        int count = 1;
        do
        {
            FetchAnswer answer = await _target.Client.FetchAsync(
                Topic,
                FetchStart.Last(count, before),
                partition: Partition,
                consistency: ReadConsistency.Linearizable,
                cancellationToken: cancellationToken).ConfigureAwait(false);
            if (answer.Messages.LastOrDefault(message => MirrorCopy.FindOffset(message) is not null) is { } last)
            {
                return new LastCopy(MirrorCopy.FindOffset(last)!.Value, last.Offset);
            }

            (before, count) = (answer.Before, PageMessages);
        }
        while (before is not null);

        return null;
    }

    /// <summary>
    /// Publishes a batch under a number that follows from its place in the source. However often it has to be sent, also by a later mirror,
    /// Wiber's nodes store it once.
    /// </summary>
    /// <returns>False if some or all of it was there already, and what to copy next was looked up anew.</returns>
    private async Task<bool> TryPublishAsync(Message[] messages, CancellationToken cancellationToken)
    {
        // What speaks to a Kafka cluster would answer a number that it knows as it did before, and here all of that was looked at.
        ulong sequence = _target.IsKafka ? ++_batches : (ulong)messages[0].Offset + 1;
        var identity = new PublishIdentity(_producer, sequence, Partition);
        OutgoingMessage[] copies =
            [.. messages.Select(message => MirrorCopy.Of(message, _source.IsKafka) with { FirstTry = identity })];
        BatchPublishAnswer? answer = await Calls.RunAsync(
            () => PublishAsync(copies, messages[0], cancellationToken), cancellationToken).ConfigureAwait(false);
        if (answer is null or { Status: "duplicate" })
        {
            await Calls.RunAsync(() => FindPlaceAgainAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
            if (answer is not null && Next <= messages[0].Offset)
            {
                // The target had these copies, and has removed them since.
                Next = messages[Math.Min(answer.Count, messages.Length) - 1].Offset + 1;
            }

            return false;
        }

        Next = messages[^1].Offset + 1;
        CopiedCount += answer.StoredCount ?? answer.Count;
        KnownCount += answer.Count - (answer.StoredCount ?? answer.Count);
        _last = answer.BaseOffset is { } first ? new LastCopy(messages[^1].Offset, first + (answer.StoredCount ?? answer.Count) - 1) : _last;
        return true;
    }

    private async Task<bool> FindPlaceAgainAsync(CancellationToken cancellationToken)
    {
        await FindPlaceAsync(cancellationToken).ConfigureAwait(false);
        return false;
    }

    /// <summary>Nothing if they are to be sent anew: too many together, or some are stored at a Kafka cluster, and it is to be looked up which.</summary>
    private async Task<BatchPublishAnswer?> PublishAsync(
        OutgoingMessage[] copies, Message first, CancellationToken cancellationToken)
    {
        try
        {
            return await _target.Client.PublishBatchAsync(Topic, Partition, copies, cancellationToken: cancellationToken)
                .ConfigureAwait(false);
        }
        catch (WiberApiException error) when (_target.IsKafka && IsDecided(error))
        {
            return null;
        }
        catch (WiberApiException error) when (error.Code == "too_large" && copies.Length > 1)
        {
            // All of it, or one of them: that one is found so.
            _batchMessagesMax = Math.Max(1, copies.Length / 4);
            return null;
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            throw new WiberApiException(error.Code, error.Status, DescribeRefusal(first, error.Detail), error);
        }
        catch (ArgumentException error)
        {
            throw new WiberApiException("invalid_message", null, DescribeRefusal(first, error.Message), error);
        }
    }

    private string DescribeRefusal(Message first, string reason) =>
        $"cannot copy {Topic}[{Partition}] from offset {first.Offset}: {reason}";

    /// <summary>Whether the Kafka cluster has said what it will, and nothing of the batch is on its way any more.</summary>
    private static bool IsDecided(WiberApiException error) =>
        error.Code == "partly_stored"
        || error.InnerException is WiberApiException { Code: "partly_stored" }
        || error.Status == (int)HttpStatusCode.GatewayTimeout;
}

/// <summary>The last copy of a partition.</summary>
/// <param name="Source">Its offset at the source.</param>
/// <param name="Target">Its offset at the target.</param>
internal sealed record LastCopy(long Source, long Target);

/// <summary>Represents the source or target cluster of a mirror.</summary>
/// <param name="Client">The client of the cluster.</param>
/// <param name="IsKafka">Whether it is a Kafka cluster; see <see cref="Kafka.KafkaBridge"/>.</param>
public sealed record MirrorSide(WiberClient Client, bool IsKafka);
