using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Wiber.Protocol.Messages;

/// <summary>Computes CRC-32C (Castagnoli, RFC 3720 appendix B.4), the checksum of every Wiber record, batch and file.</summary>
internal static class Crc32C
{
    /// <summary>
    /// Bytes of a lane. The processor's instruction takes three cycles, and another one can begin in each: so three lanes that lie
    /// one behind the other take the time of one.
    /// </summary>
    private const int LaneBytes = 1024;

    private const int LanesBytes = 3 * LaneBytes;

    private const int BitsPerByte = 8;

    /// <summary>What a lane of zeros makes of a state, for each value of each of the state's bytes: the four of them add up.</summary>
    private static readonly uint[] AfterLane = ComputeAfterLane();

    private interface IStep
    {
        public static abstract uint Update(uint state, ulong word);
    }

    /// <summary>Computes the checksum of <paramref name="data"/>, eight bytes at a time with the CPU's CRC instruction.</summary>
    public static uint Compute(ReadOnlySpan<byte> data) => ~Update(uint.MaxValue, data);

    /// <summary>
    /// Updates a running checksum with another chunk. Start with <see cref="uint.MaxValue"/> and invert the final result.
    /// </summary>
    public static uint Update(uint state, ReadOnlySpan<byte> data) =>
        Sse42.X64.IsSupported ? Update<Sse42Step>(state, data) : UpdatePortably(state, data);

    internal static uint UpdatePortably(uint state, ReadOnlySpan<byte> data) => Update<PortableStep>(state, data);

    private static uint Update<TStep>(uint state, ReadOnlySpan<byte> data)
        where TStep : struct, IStep
    {
        while (BitConverter.IsLittleEndian && data.Length >= LanesBytes)
        {
            state = UpdateLanes<TStep>(state, data[..LanesBytes]);
            data = data[LanesBytes..];
        }

        return UpdateInOrder<TStep>(state, data);
    }

    private static uint UpdateInOrder<TStep>(uint state, ReadOnlySpan<byte> data)
        where TStep : struct, IStep
    {
        while (data.Length >= sizeof(ulong))
        {
            state = TStep.Update(state, BinaryPrimitives.ReadUInt64LittleEndian(data));
            data = data[sizeof(ulong)..];
        }

        foreach (byte value in data)
        {
            state = BitOperations.Crc32C(state, value);
        }

        return state;
    }

    private static uint UpdateLanes<TStep>(uint state, ReadOnlySpan<byte> data)
        where TStep : struct, IStep
    {
        ReadOnlySpan<ulong> first = MemoryMarshal.Cast<byte, ulong>(data[..LaneBytes]);
        ReadOnlySpan<ulong> second = MemoryMarshal.Cast<byte, ulong>(data[LaneBytes..])[..first.Length];
        ReadOnlySpan<ulong> third = MemoryMarshal.Cast<byte, ulong>(data[(2 * LaneBytes)..])[..first.Length];
        uint secondState = 0;
        uint thirdState = 0;
        for (int i = 0; i < first.Length; i++)
        {
            state = TStep.Update(state, first[i]);
            secondState = TStep.Update(secondState, second[i]);
            thirdState = TStep.Update(thirdState, third[i]);
        }

        return PassLane(PassLane(state) ^ secondState) ^ thirdState;
    }

    /// <summary>The state behind a lane of zeros. With that of the lane itself, begun at 0, it gives the state behind both.</summary>
    private static uint PassLane(uint state)
    {
        uint[] after = AfterLane;
        return after[(byte)state]
            ^ after[0x100 + (byte)(state >> 8)]
            ^ after[0x200 + (byte)(state >> 16)]
            ^ after[0x300 + (state >> 24)];
    }

    private static uint[] ComputeAfterLane()
    {
        uint[] after = new uint[sizeof(uint) << BitsPerByte];
        byte[] zeros = new byte[LaneBytes];
        for (int bit = 0; bit < sizeof(uint) * BitsPerByte; bit++)
        {
            // States add up, so those of one bit give all others.
            int start = bit / BitsPerByte << BitsPerByte;
            int value = 1 << (bit % BitsPerByte);
            after[start + value] = UpdateInOrder<PortableStep>(1u << bit, zeros);
            for (int lower = 1; lower < value; lower++)
            {
                after[start + value + lower] = after[start + value] ^ after[start + lower];
            }
        }

        return after;
    }

    private readonly struct PortableStep : IStep
    {
        public static uint Update(uint state, ulong word) => BitOperations.Crc32C(state, word);
    }

    /// <summary>With Native AOT, the portable step tests the CPU for every word, and spills the loop's registers.</summary>
    private readonly struct Sse42Step : IStep
    {
        public static uint Update(uint state, ulong word) => (uint)Sse42.X64.Crc32(state, word);
    }
}
