using System.Globalization;

namespace Wiber.Client.Messages;

/// <summary>
/// Formats the ID of a message whose sender assigned none: <c>&lt;log index&gt;.&lt;position in the batch&gt;</c>. The ID is
/// derived, not stored.
/// </summary>
public static class DefaultMessageId
{
    /// <summary>The maximum length of such an ID in bytes.</summary>
    public const int BytesMax = 20 + 1 + 10;

    /// <summary>Writes the ID as ASCII and returns its length.</summary>
    /// <param name="target">The destination, at least <see cref="BytesMax"/> long.</param>
    /// <param name="index">The log index of the batch.</param>
    /// <param name="position">The position of the message in the batch.</param>
    public static int Write(Span<byte> target, ulong index, int position)
    {
        // Neither can fail in so many bytes.
        _ = index.TryFormat(target, out int indexBytes, default, CultureInfo.InvariantCulture);
        target[indexBytes] = (byte)'.';
        _ = position.TryFormat(target[(indexBytes + 1)..], out int positionBytes, default, CultureInfo.InvariantCulture);
        return indexBytes + 1 + positionBytes;
    }
}
