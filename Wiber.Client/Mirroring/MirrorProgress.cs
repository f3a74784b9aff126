using System.Globalization;
using Wiber.Client.Text;

namespace Wiber.Client.Mirroring;

/// <summary>Describes how far a mirror is, and how long it will take.</summary>
/// <param name="mirror">The mirror, which is about to start copying.</param>
public sealed class MirrorProgress(ClusterMirror mirror)
{
    private readonly long _start = Environment.TickCount64;

    /// <summary>Returns one line with the count, the rate and the remainder.</summary>
    public string Describe()
    {
        long copied = mirror.Partitions.Sum(each => each.CopiedCount);
        long left = mirror.Partitions.Sum(each => Math.Max(0, each.End - each.Next));
        double perSecond = copied * 1_000.0 / Math.Max(1, Environment.TickCount64 - _start);
        string time = left == 0 ? "nothing left"
            : perSecond < 1 ? string.Create(CultureInfo.InvariantCulture, $"{left:N0} left")
            : string.Create(
                CultureInfo.InvariantCulture, $"{left:N0} left, {Quantity.RoughTime((long)(left / perSecond * 1_000))}");
        return string.Create(CultureInfo.InvariantCulture, $"{copied:N0} messages copied, {perSecond:N0}/s, {time}");
    }
}
