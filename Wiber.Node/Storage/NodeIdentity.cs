using System.Globalization;
using System.Text;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// The file that says whose folder this is, readable by people. The first line is magic, format version and the CRC-32C of the
/// lines below:
/// <code>
/// wiber-identity 2 5f3a09c1
/// cluster=wiber
/// node=n1
/// group=1
/// disk=90c1f2d83b5a6e47
/// </code>
/// It is written last when a folder is set up: where it is, the other files must be. The checksum of a later version must cover the
/// version number, or this build takes that number for a flipped bit.
/// </summary>
/// <param name="ClusterName">The cluster.</param>
/// <param name="NodeName">The node.</param>
/// <param name="Group">The Raft group.</param>
/// <param name="Disk">The number of this folder (<see cref="NodeId.Disk"/>).</param>
internal sealed record NodeIdentity(string ClusterName, string NodeName, uint Group, ulong Disk)
{
    private const string Magic = "wiber-identity";
    private const int LineCount = 6;

    /// <summary>Of the folder that these options ask for, if it has to be made.</summary>
    public static NodeIdentity Of(LogStoreOptions options) =>
        new(options.ClusterName, options.NodeId.Value, options.Group, options.NewDisk);

    /// <summary>Reads whose folder it is, and refuses one that is another's.</summary>
    /// <returns>Null if the folder has no identity yet.</returns>
    /// <exception cref="StorageException">Another cluster, node or group, another format, or damage.</exception>
    public static NodeIdentity? Read(IDisk disk, LogStoreOptions options)
    {
        if (!disk.Exists(StorageLayout.Identity))
        {
            return null;
        }

        string file = $"{disk.Root}/{StorageLayout.Identity}";
        NodeIdentity found = Parse(file, SmallFile.Read(disk, StorageLayout.Identity));
        NodeIdentity wanted = Of(options);
        Compare(file, "cluster", found.ClusterName, wanted.ClusterName);
        Compare(file, "node", found.NodeName, wanted.NodeName);
        Compare(file, "group", Text(found.Group), Text(wanted.Group));
        return found;
    }

    /// <summary>The disk number of any node's folder; null if its identity cannot be read.</summary>
    public static ulong? ReadDiskNumber(IDisk disk) => ReadAny(disk)?.Disk;

    /// <summary>The identity of any node's folder; null if it cannot be read.</summary>
    public static NodeIdentity? ReadAny(IDisk disk)
    {
        try
        {
            return disk.Exists(StorageLayout.Identity) ? Parse(StorageLayout.Identity, SmallFile.Read(disk, StorageLayout.Identity)) : null;
        }
        catch (StorageException)
        {
            return null;
        }
    }

    public static bool IsValid(byte[] content)
    {
        try
        {
            _ = Parse(StorageLayout.Identity, content);
            return true;
        }
        catch (StorageException)
        {
            return false;
        }
    }

    public void Create(IDisk disk)
    {
        string lines = $"cluster={ClusterName}\nnode={NodeName}\ngroup={Text(Group)}\ndisk={Text(Disk)}\n";
        string head = $"{Magic} {Text(StorageLayout.FormatVersion)} {Checksum(lines)}\n";
        SmallFile.Create(disk, StorageLayout.Identity, Encoding.UTF8.GetBytes(head + lines));
    }

    private static NodeIdentity Parse(string file, byte[] content)
    {
        string text = Encoding.UTF8.GetString(content);
        string[] lines = text.Split('\n');
        string[] head = lines[0].Split(' ');
        if (head.Length != 3 || head[0] != Magic || !uint.TryParse(head[1], CultureInfo.InvariantCulture, out uint version))
        {
            throw StorageException.Corrupt($"{file}: corrupt: it does not begin with \"{Magic}\" and a format version");
        }

        bool hasChecksum = lines.Length == LineCount && Checksum(text[(lines[0].Length + 1)..]) == head[2];
        StorageLayout.CheckVersion(file, version, hasChecksum);

        if (!hasChecksum
            || !uint.TryParse(Value(lines[3], "group="), CultureInfo.InvariantCulture, out uint group)
            || !ulong.TryParse(
                Value(lines[4], "disk="), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number))
        {
            throw StorageException.Corrupt($"{file}: corrupt: checksum mismatch");
        }

        return new NodeIdentity(Value(lines[1], "cluster="), Value(lines[2], "node="), group, number);
    }

    private static string Value(string line, string key) =>
        line.StartsWith(key, StringComparison.Ordinal) ? line[key.Length..] : "";

    private static void Compare(string file, string what, string found, string wanted)
    {
        if (found != wanted)
        {
            throw new StorageException(
                $"{file}: the folder belongs to {what} \"{found}\", not to {what} \"{wanted}\"; "
                + "configure another data folder for this node");
        }
    }

    private static string Checksum(string lines) =>
        Crc32C.Compute(Encoding.UTF8.GetBytes(lines)).ToString("x8", CultureInfo.InvariantCulture);

    private static string Text(uint value) => value.ToString(CultureInfo.InvariantCulture);

    private static string Text(ulong disk) => disk.ToString("x16", CultureInfo.InvariantCulture);
}

/// <summary>
/// The file that says that a node's folder was made from a backup, and up to which entry, with a CRC-32C of what is in front of
/// it:
/// <code>
/// wiber-restored 1 4711 5f3a09c1
/// </code>
/// The members that the log names up to there are those of another cluster: with this node a new one is founded. It means nothing
/// any more when the log names members behind that entry.
/// </summary>
internal static class RestoredMark
{
    private const string Magic = "wiber-restored";
    private const uint FormatVersion = 1;

    /// <summary>The last entry of the backup; 0 if the folder was not made from one.</summary>
    /// <exception cref="StorageException">It is damaged, or of another version.</exception>
    public static LogIndex Read(IDisk disk)
    {
        if (!disk.Exists(StorageLayout.Restored))
        {
            return LogIndex.Zero;
        }

        string file = $"{disk.Root}/{StorageLayout.Restored}";
        string text = Encoding.UTF8.GetString(SmallFile.Read(disk, StorageLayout.Restored)).TrimEnd('\n');
        string[] words = text.Split(' ');
        if (words is not [Magic, var versionText, ..]
            || !uint.TryParse(versionText, NumberStyles.None, CultureInfo.InvariantCulture, out uint version))
        {
            throw StorageException.Corrupt($"{file}: corrupt: it does not begin with \"{Magic}\" and a format version");
        }

        ulong value = 0;
        bool hasChecksum = words is [_, _, var index, var checksum]
            && ulong.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out value)
            && Line(new LogIndex(value)).EndsWith($" {index} {checksum}", StringComparison.Ordinal);
        StorageLayout.CheckVersion(file, version, hasChecksum, FormatVersion);
        return hasChecksum
            ? new LogIndex(value)
            : throw StorageException.Corrupt($"{file}: corrupt: checksum mismatch");
    }

    public static void Create(IDisk disk, LogIndex last) =>
        SmallFile.Create(disk, StorageLayout.Restored, Encoding.UTF8.GetBytes(Line(last) + "\n"));

    private static string Line(LogIndex last)
    {
        string front = string.Create(CultureInfo.InvariantCulture, $"{Magic} {FormatVersion} {last} ");
        return front + Crc32C.Compute(Encoding.UTF8.GetBytes(front)).ToString("x8", CultureInfo.InvariantCulture);
    }
}
