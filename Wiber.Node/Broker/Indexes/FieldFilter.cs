using System.Numerics;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// A Bloom filter (Bloom 1970) over the field values of a block of messages: it may say that a value is there which is not, about
/// one time in a hundred, never the reverse. The bits to look at come from two halves of one hash (Kirsch and Mitzenmacher, Less
/// Hashing, Same Performance, 2006). The same values give the same bits on every node..
/// </summary>
internal static class FieldFilter
{
    /// <summary>With seven looks, 0.8 % of the values that are not there seem to be.</summary>
    private const int BitsPerValue = 10;

    private const int Looks = 7;

    /// <summary>Above this the filter does not grow and says "perhaps" more often: 10 KiB, 8,192 values.</summary>
    private const int BytesMax = 10 * 1024;

    private const int BitsPerWord = 64;

    /// <summary>Makes the filter of these values, each given once. Nothing for no values.</summary>
    public static byte[] Build(ReadOnlySpan<uint> values)
    {
        long words = (((long)values.Length * BitsPerValue) + BitsPerWord - 1) / BitsPerWord;
        var bits = new byte[Math.Min(words * sizeof(ulong), BytesMax)];
        foreach (uint value in values)
        {
            (uint first, uint step) = Spread(value);
            for (int look = 0; look < Looks; look++, first += step)
            {
                uint bit = Scale(first, bits.Length);
                bits[bit >> 3] |= (byte)(1 << (int)(bit & 7));
            }
        }

        return bits;
    }

    /// <summary>Whether the value may be among those of the filter.</summary>
    public static bool MayHold(ReadOnlySpan<byte> bits, uint value)
    {
        if (bits.IsEmpty)
        {
            return false;
        }

        (uint first, uint step) = Spread(value);
        for (int look = 0; look < Looks; look++, first += step)
        {
            uint bit = Scale(first, bits.Length);
            if ((bits[(int)(bit >> 3)] & (1 << (int)(bit & 7))) == 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The number of a bit, evenly over all of them, without a division.</summary>
    private static uint Scale(uint hash, int bytes) => (uint)(((ulong)hash * ((ulong)bytes * 8)) >> 32);

    /// <summary>
    /// The output function of SplitMix64 (Steele, Lea, Flood 2014), cut into two numbers; the second one is odd.
    /// </summary>
    private static (uint First, uint Step) Spread(uint value)
    {
        ulong mixed = value + 0x9e3779b97f4a7c15;
        mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9;
        mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
        mixed ^= mixed >> 31;
        return ((uint)mixed, (uint)(mixed >> 32) | 1);
    }
}

/// <summary>
/// A field and its value as one number: CRC-32C over both. It is stored, so it must stay as it is. Two values with the same
/// number cost a look at messages that do not match, nothing else.
/// </summary>
internal static class FieldHash
{
    /// <summary>Between a header's name and its value; occurs in no UTF-8 text.</summary>
    private const byte Separator = 0xff;

    public static uint Of(MessageFields field, ReadOnlySpan<byte> value) => ~Crc32C.Update(Begin(field), value);

    public static uint OfHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        uint state = Crc32C.Update(Begin(MessageFields.Headers), name);
        return ~Crc32C.Update(Crc32C.Update(state, [Separator]), value);
    }

    private static uint Begin(MessageFields field) => Crc32C.Update(uint.MaxValue, [(byte)field]);
}

/// <summary>Field hashes without repetitions, to be used again and again. Not thread-safe.</summary>
internal sealed class FieldValueSet
{
    private const int SlotsMin = 4096;
    private const uint Golden = 0x9e3779b1;

    // The number of a value in the other array, from 1; 0 for none.
    private uint[] _slots = [];
    private uint[] _values = [];
    private int _shift;

    public int Count { get; private set; }

    /// <summary>The values in the order in which they first came.</summary>
    public ReadOnlySpan<uint> Values => _values.AsSpan(0, Count);

    /// <summary>Forgets everything and makes room.</summary>
    /// <param name="valuesMax">How many values may be added, repetitions included.</param>
    public void Reset(int valuesMax)
    {
        Count = 0;
        int slots = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(SlotsMin, 2 * valuesMax));
        if (slots <= _slots.Length)
        {
            Array.Clear(_slots);
            return;
        }

        _slots = new uint[slots];
        _values = new uint[slots / 2];
        _shift = 32 - BitOperations.Log2((uint)slots);
    }

    public void Add(ReadOnlySpan<uint> values)
    {
        foreach (uint value in values)
        {
            Add(value);
        }
    }

    private void Add(uint value)
    {
        uint slot = (value * Golden) >> _shift;
        while (_slots[slot] != 0)
        {
            if (_values[_slots[slot] - 1] == value)
            {
                return;
            }

            slot = (slot + 1) & (uint)(_slots.Length - 1);
        }

        _values[Count++] = value;
        _slots[slot] = (uint)Count;
    }
}

/// <summary>What a block of messages must hold for one of them to match a filter.</summary>
/// <param name="Values">Hashes of field values, all of which must be there.</param>
/// <param name="FromUs">Some message must not be before this time.</param>
/// <param name="UntilUs">Some message must be before this time.</param>
internal sealed record BlockProbe(uint[] Values, long FromUs, long UntilUs)
{
    /// <summary>Every block would pass.</summary>
    public bool IsIdle => Values.Length == 0 && FromUs == long.MinValue && UntilUs == long.MaxValue;

    /// <summary>Whether messages of a span of time may match; both ends belong to it.</summary>
    public bool MayMatchTime(long timestampUsMin, long timestampUsMax) => timestampUsMax >= FromUs && timestampUsMin < UntilUs;

    /// <summary>Whether the values may all be among those of a <see cref="FieldFilter"/>.</summary>
    public bool MayMatchFields(ReadOnlySpan<byte> bits)
    {
        foreach (uint value in Values)
        {
            if (!FieldFilter.MayHold(bits, value))
            {
                return false;
            }
        }

        return true;
    }
}
