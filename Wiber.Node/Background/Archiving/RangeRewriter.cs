using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>
/// Replaces what the archive has for a range of the log with one new file of the range's live messages. They come from this node's
/// log and archive, and from other nodes where those are corrupt or missing.
/// </summary>
internal sealed class RangeRewriter(ArchiverParts parts)
{
    /// <summary>About a page. A fetch after each span would wait for every silent node.</summary>
    private const int AssembledSpansMax = 32;

    private long _fetchedBytes;
    private LogIndex _fetchedAt;

    /// <summary>The bytes that other nodes have supplied for the file that is being written. For any thread.</summary>
    public long FetchedBytes => Volatile.Read(ref _fetchedBytes);

    /// <summary>Returns false, and changes nothing, if the disk is full or no node can supply some of the messages.</summary>
    /// <param name="after">The range starts after this entry.</param>
    /// <param name="through">The last entry of the range.</param>
    /// <param name="purpose">Decides which space the new file can use.</param>
    /// <param name="isMissing">Whether this node lacks the whole range, and not just single blocks.</param>
    public bool TryRewrite(LogIndex after, LogIndex through, SpacePurpose purpose, bool isMissing = false) =>
        TryReplace(after, through, purpose, (request, writer) => (isMissing && parts.Broker.IsDead(after, through)) || TryCopy(request, writer, isMissing));

    /// <summary>Replaces a range with another node's copy, which omits the messages that this node does not know to be dead.</summary>
    public bool TryRefetch(LogIndex after, LogIndex through) =>
        TryReplace(after, through, SpacePurpose.Reclaim, (request, writer) => Fetch(request, writer) is null);

    private bool TryReplace(LogIndex after, LogIndex through, SpacePurpose purpose, Func<CopyRequest, ArchiveWriter, bool> tryFill)
    {
        try
        {
            using ArchiveWriter writer = parts.Archive.CreateWriter(after, through, purpose, parts.Pace);
            LogIndex reclaimAt = LogIndex.Max(parts.Broker.ReclaimRequestedAt, parts.Archive.View.Marks.ReclaimedAt);
            if (!tryFill(new CopyRequest(after, through) { AppliedMin = reclaimAt }, writer))
            {
                return false;
            }

            LogIndex omittedAt = LogIndex.Max(parts.Broker.FindVisibleIndex(), _fetchedAt);
            parts.Archive.Publish(writer, new ArchiveMarks(omittedAt, _fetchedAt));
            return true;
        }
        catch (DiskFullException exception)
        {
            parts.Logger.LogWarning("ARCHIVE -> waiting for free space: {Reason}", exception.Message);
            return false;
        }
        finally
        {
            Volatile.Write(ref _fetchedBytes, 0);
            _fetchedAt = LogIndex.Zero;
        }
    }

    private bool TryCopy(CopyRequest request, ArchiveWriter writer, bool isMissing)
    {
        while (parts.Broker.Copy(request, writer.Add) is { Rest: { } rest } result)
        {
            ArchivedPartition last = isMissing ? request.Last : rest.Partition;
            if (Fetch(request with { From = rest, Last = last }, writer) is not { } stuck)
            {
                if (isMissing)
                {
                    break;
                }

                request = request with { From = new CopyPosition(last.Next, LogIndex.Zero) };
            }
            else if (Assemble(request with { From = stuck }, writer) is var next && next != stuck)
            {
                request = request with { From = next };
            }
            else
            {
                parts.Logger.LogError(
                    "ARCHIVE -> {Reason}, and no other node can supply the messages now; `wiber doctor` shows the remedy", result.Failure);
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the position that it has reached.</summary>
    private CopyPosition Assemble(CopyRequest request, ArchiveWriter writer)
    {
        (TermHistory terms, SearchFiles search) = (parts.Log.ListTerms(parts.Broker.AppliedIndex), parts.StartSearch());
        CopyPosition position = request.From;
        for (int spans = 0; spans < AssembledSpansMax && position.Partition == request.From.Partition; spans++)
        {
            if (parts.Broker.Assemble(request with { From = position }, terms, search, writer.Add) is not { } next)
            {
                break;
            }

            position = next;
        }

        return position;
    }

    /// <summary>Returns null if the copy is complete, and otherwise the position at which no node can continue.</summary>
    private CopyPosition? Fetch(CopyRequest request, ArchiveWriter writer)
    {
        CopyPosition position = request.From;
        while (parts.Fetch(request with { From = position }) is { } page)
        {
            _fetchedAt = LogIndex.Max(_fetchedAt, page.OmittedAt);
            foreach ((ArchiveBlock block, ReadOnlyMemory<byte> stored) in page.Blocks)
            {
                if (!request.Includes(block.Partition) || !writer.Accepts(block))
                {
                    return position;
                }

                writer.Add(block, stored.Span);
                position = new CopyPosition(block.Partition, block.LastIndex);
                Interlocked.Add(ref _fetchedBytes, stored.Length);
            }

            if (page.Rest is not { } rest || page.Blocks.Count == 0)
            {
                return page.Rest is null ? null : position;
            }

            position = rest;
        }

        return position;
    }
}
