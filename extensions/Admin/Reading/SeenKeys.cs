using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Wiber.Admin.Reading;

/// <summary>
/// The hashes of the keys that a read of current values has returned. Without them, a caller that updates each value would receive its
/// own updates indefinitely.
/// </summary>
internal sealed class SeenKeys
{
    private readonly HashSet<UInt128> _hashes = [];

    /// <summary>Returns false if the message's key was added before, for the same partition.</summary>
    public bool Add(Message message)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(message.KeyBytes is { } bytes ? bytes.Span : Encoding.UTF8.GetBytes(message.Key ?? ""), hash);
        return _hashes.Add(BinaryPrimitives.ReadUInt128LittleEndian(hash) ^ (uint)message.Partition);
    }
}
