using System.Globalization;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Mirroring;

/// <summary>Describes how far a mirror is, and how long it will take.</summary>
/// <param name="mirror">The mirror, which is about to start copying.</param>
internal sealed class MirrorProgress(ClusterMirror mirror)
{
    private readonly long _start = Environment.TickCount64;

    /// <summary>Returns one line with the count, the rate and the remainder.</summary>
    public string Describe()
    {
        long copied = mirror.Partitions.Sum(each => each.CopiedCount);
        long left = mirror.Partitions.Sum(each => each.LeftCount);
        double perSecond = copied * 1_000.0 / Math.Max(1, Environment.TickCount64 - _start);
        string? hidden = DescribeHidden();
        string time = left == 0 ? hidden ?? "nothing left"
            : perSecond < 1 ? string.Create(CultureInfo.InvariantCulture, $"{left:N0} offsets left")
            : string.Create(
                CultureInfo.InvariantCulture, $"{left:N0} offsets left, {Quantity.RoughTime((long)(left / perSecond * 1_000))}");
        return string.Create(CultureInfo.InvariantCulture, $"{copied:N0} messages copied, {perSecond:N0}/s, {time}");
    }

    /// <summary>Describes what open transactions hide on the source, or returns null if there are none.</summary>
    public string? DescribeHidden()
    {
        MirroredPartition[] open = [.. mirror.Partitions.Where(each => each.HiddenCount > 0)];
        return open.Length == 0 ? null : string.Create(
            CultureInfo.InvariantCulture,
            $"{open.Sum(each => each.HiddenCount):N0} offsets hidden by open transactions in {open[0].Pair.Name}"
            + $"{(open.Length > 1 ? $" and {open.Length - 1} more" : "")}");
    }
}
