using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Formats the ID of a message whose sender assigned none: <c>&lt;log index&gt;.&lt;position in the batch&gt;</c>. The ID is
/// derived, not stored.
/// </summary>
internal static class DefaultMessageId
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

    /// <summary>Determines whether an ID in UTF-8 has this form. A sender can also assign such an ID.</summary>
    public static bool IsMatch(ReadOnlySpan<byte> id)
    {
        int dot = id.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        return id.Length <= BytesMax && dot > 0 && dot < id.Length - 1 && id[dot] == '.'
            && !id[(dot + 1)..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
    }

    /// <summary>Determines whether an ID has this form. A sender can also assign such an ID.</summary>
    public static bool IsMatch([NotNullWhen(true)] string? id)
    {
        Span<byte> utf8 = stackalloc byte[BytesMax];
        return id is not null && Encoding.UTF8.TryGetBytes(id, utf8, out int length) && IsMatch(utf8[..length]);
    }

    /// <summary>
    /// Returns the ID for copies of a message that has a derived ID. Other clusters derive the same ID for other messages, which
    /// would be dropped as duplicates of the copy, so a hash of the topic and time is appended. Each copy gets the same ID.
    /// </summary>
    /// <param name="id">The derived ID. It is returned unchanged if both times are null.</param>
    /// <param name="topic">The topic of the original, or null if it is unknown.</param>
    /// <param name="hybridTime">The hybrid logical clock of the original as text, or null if it is unknown.</param>
    /// <param name="timestamp">The leader's timestamp. A CSV file may have rounded it, so the hybrid time is preferred.</param>
    public static string ForCopy(string id, string? topic, string? hybridTime, DateTimeOffset? timestamp)
    {
        long? timestampUs = (timestamp - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond;
        string? timeUs = hybridTime?.Split('.')[0] ?? timestampUs?.ToString(CultureInfo.InvariantCulture);
        return timeUs is null
            ? id
            : $"{id}-{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{topic}/{timeUs}")), 0, sizeof(long))}";
    }
}
