using System.Globalization;
using System.Text;
using Wiber.Node.Raft;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Storage.Repair;

/// <summary>
/// The file <c>conflict-INDEX</c>: the node's history differs from the leader's after this entry. It keeps the node from
/// starting even after the leader has deleted the entries that prove the conflict.
/// </summary>
/// <param name="Agreed">The last entry that is known to be in both histories.</param>
/// <param name="Offsets">The partitions and offsets of the node's later messages, as text.</param>
internal sealed record ConflictMark(LogIndex Agreed, string Offsets)
{
    public const string Prefix = NodeFiles.ConflictPrefix;

    public static ConflictMark? Read(IDisk disk)
    {
        foreach (string name in disk.List("").Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            if (ulong.TryParse(name.AsSpan(Prefix.Length), CultureInfo.InvariantCulture, out ulong index))
            {
                using var file = new TolerantFile(disk.Open(name));
                return new ConflictMark(new LogIndex(index), Encoding.UTF8.GetString(new FileWindow(file).At(0, 1).Span).Trim('\0'));
            }
        }

        return null;
    }

    public void Save(IDisk disk)
    {
        // The name is enough to protect the data, and needs no free space.
        using IDiskFile file = disk.Create($"{Prefix}{Agreed}", 0);
        disk.SyncFolder("");
        try
        {
            file.Write([Encoding.UTF8.GetBytes(Offsets)], 0);
            file.Sync();
        }
        catch (DiskFullException)
        {
            // The node's log has the offsets too.
        }
    }

    public StorageException ToException(IDisk disk) =>
        StorageException.Corrupt($"{disk.Root}/{StorageLayout.LogFolder}: conflicts with the leader's log after entry {Agreed}: {Offsets}");
}
