using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api;

/// <summary>Describes how far a long operation is.</summary>
/// <param name="Message">The current step, for display.</param>
/// <param name="Percent">The progress of that step from 0 to 100, or null if it is unknown.</param>
internal sealed record ProgressReport(string Message, int? Percent = null)
{
    /// <summary>Omits a total that is unknown or that turned out too low.</summary>
    internal static ProgressReport OfBytes(string step, long bytes, long? total, bool isEstimate) => total > 0 && total >= bytes
        ? new ProgressReport(
            $"{step}: {Quantity.RoughBytes(bytes)} of {(isEstimate ? "about " : "")}{Quantity.RoughBytes(total.Value)}",
            (int)(100 * bytes / total.Value))
        : new ProgressReport($"{step}: {Quantity.RoughBytes(bytes)}");
}
