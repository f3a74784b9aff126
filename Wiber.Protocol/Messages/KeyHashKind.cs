using System.Buffers.Binary;

namespace Wiber.Client.Messages;

/// <summary>Specifies the hash by which a topic maps keys to partitions. The numbers are stored: never change one.</summary>
public enum KeyHashKind
{
    /// <summary>CRC-32C, the default.</summary>
    Crc32C = 0,

    /// <summary>The murmur2 hash of Kafka's Java producer, kafkajs and kafka-python.</summary>
    Murmur2 = 1,

    /// <summary>CRC-32, the default of producers that are based on librdkafka.</summary>
    Crc32 = 2,
}

/// <summary>The key hashes of Kafka producers.</summary>
internal static class KafkaKeyHashes
{
    private static readonly uint[] Crc32Table = [.. Enumerable.Range(0, 256).Select(value => Crc32Of((uint)value))];

    public static uint Crc32(ReadOnlySpan<byte> key)
    {
        uint crc = uint.MaxValue;
        foreach (byte each in key)
        {
            crc = Crc32Table[(crc ^ each) & 0xff] ^ (crc >> 8);
        }

        return ~crc;
    }

    /// <summary>MurmurHash2 with Kafka's seed, without the sign bit.</summary>
    public static uint Murmur2(ReadOnlySpan<byte> key)
    {
        const uint Seed = 0x9747b28c;
        const uint Factor = 0x5bd1e995;
        unchecked
        {
            uint hash = Seed ^ (uint)key.Length;
            for (; key.Length >= sizeof(uint); key = key[sizeof(uint)..])
            {
                uint word = BinaryPrimitives.ReadUInt32LittleEndian(key) * Factor;
                hash = (hash * Factor) ^ ((word ^ (word >> 24)) * Factor);
            }

            for (int i = 0; i < key.Length; i++)
            {
                hash ^= (uint)key[i] << (8 * i);
            }

            hash *= key.IsEmpty ? 1 : Factor;
            hash = (hash ^ (hash >> 13)) * Factor;
            return (hash ^ (hash >> 15)) & int.MaxValue;
        }
    }

    private static uint Crc32Of(uint value)
    {
        for (int bit = 0; bit < 8; bit++)
        {
            value = (value >> 1) ^ ((value & 1) == 0 ? 0 : 0xedb88320);
        }

        return value;
    }
}
