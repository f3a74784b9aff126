using Wiber.Node.Broker.Archiving;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>Frees the dead space of the archive and merges small files, with the cheapest step first.</summary>
internal sealed class ArchiveCleaner(ArchiverParts parts, RangeRewriter rewriter)
{
    private const long MeasureIntervalMsMin = 500;

    /// <summary>Keeps measuring at a few percent of a core, however large the archive is.</summary>
    private const int RunsPerIntervalMs = 10;

    /// <summary>A file is rewritten if at least one part in this many belongs to deleted topics.</summary>
    private const int DeletedTopicDivisor = 8;

    private readonly ArchiveBackoff _backoff = new(parts.Options.BackoffMs);
    private Dictionary<ArchiveFile, (long LiveBytes, long SinceMs)> _unchanged = [];
    private volatile ArchiveUsage _usage = ArchiveUsage.Empty;
    private ArchiveView? _measuredView;
    private long _measureAtMs = long.MinValue;
    private int _failures;

    /// <summary>The last measurement. For any thread.</summary>
    public ArchiveUsage Usage => _usage;

    /// <summary>Whether the archive was more than half dead at the last measurement.</summary>
    public bool IsMostlyDead => _usage.Total.DeadBytes > _usage.Total.LiveBytes;

    /// <summary>Removes dead files, or rewrites one range; returns whether it changed anything.</summary>
    /// <param name="nowMs">A monotonic clock.</param>
    /// <param name="lastReclaimedId">Files with an id up to this one are rewritten if they have a single dead byte.</param>
    public bool Run(long nowMs, ulong lastReclaimedId)
    {
        if (nowMs >= _measureAtMs || lastReclaimedId > 0 || !ReferenceEquals(parts.Archive.View, _measuredView))
        {
            Measure(nowMs);
        }

        if (RemoveDead())
        {
            return true;
        }

        Candidate[] candidates = [.. FindCandidates(nowMs, lastReclaimedId)];
        if (candidates.Length == 0 || !_backoff.IsDue(nowMs))
        {
            return false;
        }

        // A range that keeps failing must not block the others.
        (ListedFile first, ListedFile last, SpacePurpose purpose) = candidates[_failures % candidates.Length];
        bool isRewritten = _backoff.Note(rewriter.TryRewrite(first.After, last.Through, purpose), nowMs);
        _failures = isRewritten ? 0 : _failures + 1;
        return isRewritten;
    }

    private void Measure(long nowMs)
    {
        _measuredView = parts.Archive.View;
        _usage = parts.Broker.MeasureArchive();
        _measureAtMs = nowMs + MeasureIntervalMsMin + (_usage.RunCount / RunsPerIntervalMs);
        _unchanged = _usage.Files.ToDictionary(
            usage => usage.File,
            usage => _unchanged.TryGetValue(usage.File, out (long LiveBytes, long SinceMs) known)
                && known.LiveBytes == usage.Space.LiveBytes
                ? known
                : (usage.Space.LiveBytes, nowMs));
    }

    private bool RemoveDead()
    {
        ArchiveFile[] dead = [.. _usage.Files.Where(each => !each.File.IsLost && each.Space.LiveBytes == 0).Select(each => each.File)];
        try
        {
            if (dead.Length > 0)
            {
                parts.Archive.Update(dead, new ArchiveMarks(parts.Broker.FindVisibleIndex()));
            }

            return dead.Length > 0;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    private IEnumerable<Candidate> FindCandidates(long nowMs, ulong lastReclaimedId)
    {
        bool mayWait = !IsMostlyDead && !parts.IsSpaceLow;
        bool isAtReserve = parts.Space.Level >= SpaceLevel.Reserve;
        bool IsDue(FileUsage each)
        {
            // A file whose live part is still shrinking will probably expire as a whole.
            bool isSettled = nowMs - _unchanged[each.File].SinceMs >= parts.Options.SettleMs;
            return each.File.Listed.Id <= lastReclaimedId
                || (each.Space.DeadBytes >= each.Space.LiveBytes && (isSettled || !mayWait))
                || (isAtReserve && ArchiverParts.PurposeOf(each.Space) == SpacePurpose.Reclaim)
                || each.DeletedTopicBytes >= each.Space.Bytes / DeletedTopicDivisor;
        }

        return _usage.Files
            .Where(each => each.Space.DeadBytes > 0 && IsDue(each))
            .Where(each => each.Space.LiveBytes <= parts.Space.Available(ArchiverParts.PurposeOf(each.Space)))
            .OrderByDescending(each => each.Space.DeadBytes - each.Space.LiveBytes)
            .Select(each => new Candidate(each.File.Listed, each.File.Listed, ArchiverParts.PurposeOf(each.Space)))
            .Concat(FindMerges());
    }

    /// <summary>
    /// Finds adjacent files of which the largest has at most half of the data. Each merge then at least doubles the size of the file
    /// that a message is in, so a message is copied a logarithmic number of times.
    /// </summary>
    private IEnumerable<Candidate> FindMerges()
    {
        IReadOnlyList<FileUsage> files = _usage.Files;
        long bytesMax = parts.FileBytesMax;
        int filesMin = parts.Options.MergeFilesMin;
        for (int first = 0; first + filesMin <= files.Count; first++)
        {
            long sum = 0;
            long largest = 0;
            int end = first;
            for (int next = first; next < files.Count && files[next].File.Corruption is null; next++)
            {
                sum += files[next].Space.LiveBytes;
                largest = Math.Max(largest, files[next].Space.LiveBytes);
                if (sum > bytesMax)
                {
                    break;
                }

                end = next + 1 - first >= filesMin && 2 * largest <= sum ? next + 1 : end;
            }

            if (end > first)
            {
                yield return new Candidate(files[first].File.Listed, files[end - 1].File.Listed, SpacePurpose.Rewrite);
                first = end - 1;
            }
        }
    }

    private readonly record struct Candidate(ListedFile First, ListedFile Last, SpacePurpose Purpose);
}
