using Wiber.Node.Broker.Model;

namespace Wiber.Simulation.StateStore;

/// <summary>The rows of owners and quotas, as a part of <see cref="MemoryBrokerCodec"/>.</summary>
internal static class MemoryOwnerCodec
{
    public static void Write(BinaryWriter writer, MemoryBrokerContents contents)
    {
        writer.Write(contents.Owners.Count);
        foreach ((OwnerKey key, string? owner, long value) in contents.Owners.Values
            .OrderBy(row => (row.Key.Resource, row.Key.IsQuota)).ThenBy(row => row.Key.Name, StringComparer.Ordinal))
        {
            writer.Write((byte)key.Resource);
            writer.Write(key.IsQuota);
            writer.Write(key.Name);
            writer.Write(owner!);
            writer.Write(value);
        }
    }

    public static void Read(BinaryReader reader, MemoryBrokerContents contents)
    {
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            var key = new OwnerKey((OwnedResource)reader.ReadByte(), reader.ReadBoolean(), reader.ReadString());
            contents.Owners.Add(key, new OwnerRow(key, reader.ReadString(), reader.ReadInt64()));
        }
    }
}
