using Wiber.Client.Api;

namespace Wiber.Client.Mirroring;

/// <summary>
/// Recognizes the source messages that an opposite mirror copied from the target, so that they are not copied back.
/// </summary>
internal sealed class ReturnedCopies(PartitionPair pair, CopyMark? last)
{
    private const int ProbesMax = 3;
    private const int PathsMax = 1_000;

    private readonly string? _targetTag =
        pair.Target.Identity.IsUnique ? pair.Target.Identity.TagOf(pair.Topic, pair.Partition) : null;

    private readonly Dictionary<string, int> _failedProbes = new(StringComparer.Ordinal);

    /// <summary>The mark of the last message that was recognized.</summary>
    public CopyMark? Last { get; private set; } = last;

    /// <summary>Whether a mark is known to lead back to the target.</summary>
    public bool IsFromTarget(CopyMark mark) =>
        mark.Path == Last?.Path || (_targetTag is not null && mark.Path.Contains(_targetTag, StringComparison.Ordinal));

    /// <summary>Determines whether to skip the next source message.</summary>
    public async ValueTask<bool> SkipAsync(Message message, CopyMark mark, CancellationToken cancellationToken)
    {
        // A repeated offset belongs to a new message that inherited the headers of a copy.
        if ((mark.Path == Last?.Path && mark.Offset <= Last.Offset)
            || !(IsFromTarget(mark) || await ProbeAsync(message, mark, cancellationToken).ConfigureAwait(false)))
        {
            return false;
        }

        Last = mark;
        return true;
    }

    /// <summary>Looks for the original on the target, because not every cluster has an identity that is unique.</summary>
    private async Task<bool> ProbeAsync(Message message, CopyMark mark, CancellationToken cancellationToken)
    {
        int failed = _failedProbes.GetValueOrDefault(mark.Path);
        if (failed == ProbesMax || _failedProbes.Count == PathsMax || mark.Offset < pair.TargetRange.FirstOffset)
        {
            return false;
        }

        // With the same mark, both are copies from a third cluster.
        if (await pair.FindAsync(pair.Context.Target, mark.Offset, cancellationToken).ConfigureAwait(false) is { } original
            && MirrorCopy.FindMark(original) != mark
            && MirrorCopy.Fingerprint(original) == MirrorCopy.Fingerprint(message))
        {
            return true;
        }

        _failedProbes[mark.Path] = failed + 1;
        return false;
    }
}
