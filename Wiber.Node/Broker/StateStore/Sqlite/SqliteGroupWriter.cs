using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Writes what changed in the groups. A part of <see cref="SqliteDeltaWriter"/>, within its transaction.</summary>
internal sealed class SqliteGroupWriter(StoreConnection connection)
{
    private const string OfPartition = "WHERE group_name = ? AND topic = ? AND partition = ?";

    private readonly SqliteStatement _group = connection.Prepare("INSERT OR REPLACE INTO consumer_group VALUES (?, ?)");
    private readonly SqliteStatement _member = connection.Prepare("INSERT OR REPLACE INTO group_member VALUES (?, ?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _ownership = connection.Prepare("INSERT OR REPLACE INTO group_partition VALUES (?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _offset = connection.Prepare("INSERT OR REPLACE INTO group_offset VALUES (?, ?, ?, ?, ?)");
    private readonly SqliteStatement _removeGroup = connection.Prepare("DELETE FROM consumer_group WHERE group_name = ?");
    private readonly SqliteStatement _removeMember = connection.Prepare("DELETE FROM group_member WHERE group_name = ? AND member = ?");
    private readonly SqliteStatement _removeOwnership = connection.Prepare($"DELETE FROM group_partition {OfPartition}");
    private readonly SqliteStatement _removeOffset = connection.Prepare($"DELETE FROM group_offset {OfPartition}");
    private readonly SqliteStatement _start = connection.Prepare("INSERT OR REPLACE INTO group_start VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _removeStart = connection.Prepare($"DELETE FROM group_start {OfPartition}");
    private readonly SqliteKafkaMembers _kafka = new(connection);
    private readonly SqliteClassicGroups _classic = new(connection);
    private readonly SqliteQueues _queues = new(connection);

    public void Write(GroupDelta delta)
    {
        Remove(delta.Removed);
        _queues.WriteJobs(delta);
        foreach (GroupRow row in delta.Changed.Groups)
        {
            _group.Bind(row.Group).Bind(row.Generation).Run();
            _classic.Write(row.Group, row.Classic);
            _queues.WriteMode(row.Group, row.Mode);
        }

        foreach ((string group, GroupMember member) in delta.Changed.Members)
        {
            _member.Bind(group).Bind(member.Name).Bind(member.Client).Bind(member.SessionTimeoutMs)
                .Bind(string.Join(SqliteGroupTables.TopicSeparator, member.Topics))
                .Bind(member.JoinedAt.Value).Bind(member.AssignedGeneration).Run();
            _kafka.Write(group, member.Name, member.Kafka);
        }

        foreach (OwnershipRow row in delta.Changed.Ownerships)
        {
            PartitionOwnership ownership = row.Ownership;
            Bind(_ownership, row.Group, row.Partition)
                .Bind(ownership.Owner).Bind(ownership.Target ?? "").Bind(ownership.RevokedGeneration).Run();
        }

        foreach (CommittedOffsetRow row in delta.Changed.Offsets)
        {
            Bind(_offset, row.Group, row.Partition).Bind(row.Committed.Offset).Bind(row.Committed.Metadata).Run();
            _queues.WriteScanOffset(row.Group, row.Partition, row.Committed.ScanOffset);
            long start = row.Committed.StartOffset;
            (start == 0 ? Bind(_removeStart, row.Group, row.Partition) : Bind(_start, row.Group, row.Partition).Bind(start)).Run();
        }
    }

    private static SqliteStatement Bind(SqliteStatement statement, string group, TopicPartition partition) =>
        statement.Bind(group).Bind(partition.Topic).Bind(partition.Partition);

    private void Remove(GroupKeys keys)
    {
        foreach (string group in keys.Groups)
        {
            _removeGroup.Bind(group).Run();
            _classic.Write(group, null);
            _queues.WriteMode(group, default);
        }

        foreach ((string group, string member) in keys.Members)
        {
            _removeMember.Bind(group).Bind(member).Run();
            _kafka.Write(group, member, null);
        }

        foreach ((string group, TopicPartition partition) in keys.Ownerships)
        {
            Bind(_removeOwnership, group, partition).Run();
        }

        foreach ((string group, TopicPartition partition) in keys.Offsets)
        {
            Bind(_removeOffset, group, partition).Run();
            Bind(_removeStart, group, partition).Run();
            _queues.WriteScanOffset(group, partition, 0);
        }
    }
}
