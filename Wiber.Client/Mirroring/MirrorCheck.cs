using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Wiber.Client.Api;

namespace Wiber.Client.Mirroring;

/// <summary>
/// Represents the result of comparing a partition with its mirror. Messages that either cluster no longer retains are not
/// compared.
/// </summary>
public sealed record MirrorCheck
{
    private const int PageMessages = 5_000;

    /// <summary>Gets the topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the number of messages present on both sides.</summary>
    public long Count { get; private set; }

    /// <summary>Gets the number of those messages that differ in key, payload, headers or timestamp.</summary>
    public long DifferentCount { get; private set; }

    /// <summary>Gets the number of messages missing from the target.</summary>
    public long MissingCount { get; private set; }

    /// <summary>Gets the number of copies that are duplicated or out of order.</summary>
    public long RepeatedCount { get; private set; }

    /// <summary>
    /// Gets the hexadecimal SHA-256 hash of the messages present on both sides. Identical messages produce the same hash.
    /// </summary>
    public string Hash { get; private set; } = "";

    /// <summary>Gets the source offset of the first mismatch, or null if there is none.</summary>
    public long? FirstFault { get; private set; }

    /// <summary>Gets a value indicating whether every mirrored message is present exactly once, in order and unchanged.</summary>
    public bool IsRight => FirstFault is null;

    internal static async Task<MirrorCheck> RunAsync(
        WiberClient source, WiberClient target, MirroredPartition partition, CancellationToken cancellationToken)
    {
        var check = new MirrorCheck { Topic = partition.Topic, Partition = partition.Partition };
        if (await partition.GetLastCopyAsync(cancellationToken).ConfigureAwait(false) is not { } last)
        {
            return check;
        }

        using var all = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        IAsyncEnumerator<Message> originals = ReadAsync(source, partition, last.Source, cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using (originals.ConfigureAwait(false))
        {
            bool hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
            long before = -1;
            bool isFirst = true;
            await foreach (Message copy in ReadAsync(target, partition, last.Target, cancellationToken).ConfigureAwait(false))
            {
                if (MirrorCopy.FindOffset(copy) is not { } offset)
                {
                    continue;
                }

                if (offset <= before)
                {
                    check.RepeatedCount++;
                    check.Fault(offset);
                    continue;
                }

                // Where the target keeps less than the source, its first messages are gone.
                bool isRemoved = isFirst && copy.Offset > 0;
                (before, isFirst) = (offset, false);
                while (hasOriginal && originals.Current.Offset < offset)
                {
                    check.MissingCount += isRemoved ? 0 : 1;
                    check.Fault(isRemoved ? null : originals.Current.Offset);
                    hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
                }

                if (hasOriginal && originals.Current.Offset == offset)
                {
                    check.Compare(originals.Current, copy, all);
                    hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
                }
            }

            while (hasOriginal)
            {
                check.MissingCount++;
                check.Fault(originals.Current.Offset);
                hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
            }
        }

        check.Hash = Convert.ToHexString(all.GetHashAndReset());
        return check;
    }

    private static async IAsyncEnumerable<Message> ReadAsync(
        WiberClient client, MirroredPartition partition, long last, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        FetchStart start = FetchStart.Earliest;
        while (true)
        {
            FetchStart from = start;
            FetchAnswer page = await partition.Calls.RunAsync(
                () => client.FetchAsync(
                    partition.Topic, from, PageMessages, partition: partition.Partition, cancellationToken: cancellationToken),
                cancellationToken).ConfigureAwait(false);
            foreach (Message message in page.Messages)
            {
                if (message.Offset > last)
                {
                    yield break;
                }

                yield return message;
            }

            if (page.NextOffset > last || page is { Messages.Count: 0, Complete: not false })
            {
                yield break;
            }

            start = FetchStart.At(page.NextOffset);
        }
    }

    private void Compare(Message original, Message copy, IncrementalHash all)
    {
        var content = new ArrayBufferWriter<byte>();
        MirrorCopy.WriteContent(content, original);
        byte[] hash = SHA256.HashData(content.WrittenSpan);
        content.ResetWrittenCount();
        MirrorCopy.WriteContent(content, copy);
        Count++;
        all.AppendData(hash);
        if (!hash.AsSpan().SequenceEqual(SHA256.HashData(content.WrittenSpan)))
        {
            DifferentCount++;
            Fault(original.Offset);
        }
    }

    private void Fault(long? offset) => FirstFault ??= offset;
}
