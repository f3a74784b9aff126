using System.Text;
using CsCheck;

namespace Wiber.Testing.Requests;

/// <summary>Values that every protocol can encode and that a server may not expect.</summary>
internal static class OddValues
{
    private static readonly Gen<long> Limits = Gen.OneOf<long>(
        0, 1, 256, 1_000, 10_000, 60_000, 1 << 20, sbyte.MaxValue, short.MaxValue, int.MaxValue, uint.MaxValue, long.MaxValue,
        long.MaxValue / 1_000, long.MaxValue / 10_000, 253_402_300_799_999, 62_135_596_800_000);

    /// <summary>Small numbers, limits of types, units and dates with their neighbors, and any other number.</summary>
    public static Gen<long> Integer { get; } = Gen.Frequency(
        (3, Gen.Long[-4, 8]),
        (3, Gen.Select(Limits, Gen.Long[-1, 1], (limit, step) => unchecked(limit + step))),
        (1, Gen.Select(Limits, Gen.Long[-1, 1], (limit, step) => unchecked(step - limit))),
        (1, Gen.Long));

    /// <summary>Includes the names of other episodes' topics and groups, and unpaired surrogates.</summary>
    public static Gen<string> Text { get; } = Gen.Frequency(
        (6, Gen.OneOf(
            "", " ", ".", "..", "my orders", "a/b", "a\\b", "a:b", ":", "a,b", "a=b", "%", "%00", "*", "-1", "0", "null", "\0", "a\nb", "\"'",
            "{0}", "\u001b[2J", "\u0085", "\u00e9", "\u0130", "\U0001f600", "\ud800", "\ufeff", "CON", "wiber.delayed", "wiber.replies",
            "__consumer_offsets", "dm:a:b", "chat", "n1", "AA==", "9223372036854775807",
            "-9223372036854775808", "18446744073709551616")),
        (2, Gen.Select(Gen.OneOf("t", "g"), Gen.Int[0, Episode.Topics - 1], (prefix, number) => $"{prefix}{number}")),
        (2, Gen.Select(
            Gen.OneOf("x", "x", "\u20ac", "\u0001"),
            Gen.OneOf(64, 83, 245, 249, 250, 255, 256, 257, 1_024, 4_097, 10_922, short.MaxValue),
            (text, count) => new StringBuilder().Insert(0, text, count).ToString())),
        (1, Gen.String[1, 8]));

    /// <summary>Includes invalid UTF-8, which triples in length when a decoder replaces it.</summary>
    public static Gen<byte[]> Bytes { get; } = Gen.Frequency(
        (30, Text.Select(text => Encoding.UTF8.GetBytes(text))),
        (6, Gen.Byte.Array[0, 24]),
        (3, Gen.OneOf(100, 249, short.MaxValue).Select(length => Repeat(0xff, length))),
        (1, Gen.Int[-1, 1].Select(step => Repeat((byte)'x', (1 << 20) + step))));

    /// <summary>The length of an array.</summary>
    public static Gen<int> Count { get; } = Gen.Frequency((10, Gen.Int[0, 3]), (3, Gen.OneOf(17, 256, 257)), (1, Gen.Const(10_001)));

    public static Gen<string> Time { get; } = Gen.OneOf(
        "0001-01-01T00:00:00Z", "0001-01-01T00:00:00+14:00", "9999-12-31T23:59:59.9999999Z", "9999-12-31T23:59:59-14:00",
        "1970-01-01T00:00:00Z", "1969-12-31T23:59:59.999999Z", "2016-12-31T23:59:60Z", "2026-02-30T00:00:00Z", "2026-01-31");

    private static byte[] Repeat(byte value, int length)
    {
        byte[] bytes = new byte[length];
        Array.Fill(bytes, value);
        return bytes;
    }
}
