using System.Buffers.Binary;
using System.Numerics;

namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>
/// SipHash-2-4 with a result of 128 bits (Aumasson and Bernstein, 2012). Without the key, a client cannot construct a collision.
/// A call to SHA-256 takes ten times as long for a short input.
/// </summary>
internal readonly struct SipHash(ReadOnlySpan<byte> key)
{
    private readonly ulong _key0 = BinaryPrimitives.ReadUInt64LittleEndian(key);
    private readonly ulong _key1 = BinaryPrimitives.ReadUInt64LittleEndian(key[sizeof(ulong)..]);

    public (ulong First, ulong Second) Compute(ReadOnlySpan<byte> data)
    {
        var state = new State(
            _key0 ^ 0x736f6d6570736575, _key1 ^ 0x646f72616e646f6d ^ 0xee, _key0 ^ 0x6c7967656e657261, _key1 ^ 0x7465646279746573);
        ulong last = (ulong)data.Length << 56;
        for (; data.Length >= sizeof(ulong); data = data[sizeof(ulong)..])
        {
            state.Absorb(BinaryPrimitives.ReadUInt64LittleEndian(data));
        }

        for (int i = 0; i < data.Length; i++)
        {
            last |= (ulong)data[i] << (8 * i);
        }

        state.Absorb(last);
        return state.Finish();
    }

    private struct State(ulong v0, ulong v1, ulong v2, ulong v3)
    {
        public void Absorb(ulong word)
        {
            v3 ^= word;
            Mix(2);
            v0 ^= word;
        }

        public (ulong First, ulong Second) Finish()
        {
            v2 ^= 0xee;
            Mix(4);
            ulong first = v0 ^ v1 ^ v2 ^ v3;
            v1 ^= 0xdd;
            Mix(4);
            return (first, v0 ^ v1 ^ v2 ^ v3);
        }

        private void Mix(int rounds)
        {
            (ulong a, ulong b, ulong c, ulong d) = (v0, v1, v2, v3);
            for (int round = 0; round < rounds; round++)
            {
                a += b;
                c += d;
                b = BitOperations.RotateLeft(b, 13) ^ a;
                d = BitOperations.RotateLeft(d, 16) ^ c;
                a = BitOperations.RotateLeft(a, 32) + d;
                c += b;
                b = BitOperations.RotateLeft(b, 17) ^ c;
                d = BitOperations.RotateLeft(d, 21) ^ a;
                c = BitOperations.RotateLeft(c, 32);
            }

            (v0, v1, v2, v3) = (a, b, c, d);
        }
    }
}
