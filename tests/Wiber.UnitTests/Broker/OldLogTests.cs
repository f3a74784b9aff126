using System.IO.Compression;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker;

/// <summary>
/// The entries of cluster versions 1 to 8 keep their results, or nodes that upgrade at different indexes diverge. No build proposes them
/// any more, so OldLogs/ has logs of the simulator and the job model with the hashes of the last build that did. A name has the version of
/// most of its entries. Never change a log hash. The digests change only with <see cref="StateDigest.Version"/>.
/// <code>
/// Brotli of: 5 i32 job bounds, i32 count
/// per entry: u8 kind, varint term, varint timestamp delta, varint hybrid time delta, u16 clock bound, varint length, body
/// after every 50 entries and the last one: u64 log hash, i64 state digest
/// </code>
/// </summary>
public sealed class OldLogTests : IDisposable
{
    private const int EntriesPerHash = 50;
    private const int EntriesPerRestart = 150;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-old-log-");

    public static TheoryData<string> Logs => [.. Directory.GetFiles(FindFolder()).Select(path => Path.GetFileName(path))];

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [MemberData(nameof(Logs))]
    public void A_replay_with_restarts_has_the_recorded_hashes(string name)
    {
        using var reader = new BinaryReader(new BrotliStream(File.OpenRead(Path.Combine(FindFolder(), name)), CompressionMode.Decompress));
        var bounds = new JobBounds
        {
            WorkingSet = reader.ReadInt32(),
            RowsPerEntry = reader.ReadInt32(),
            OutcomesKept = reader.ReadInt32(),
            JobsPerRun = reader.ReadInt32(),
            RunDepth = reader.ReadInt32(),
        };
        int count = reader.ReadInt32();
        using SqliteBrokerStore store =
            SqliteBrokerStore.Open(Path.Combine(_folder.FullName, "broker.db"), new("wiber", "n1"), LogIndex.Zero, NullLogger.Instance);

        // Applying never reads the log.
        var broker = new MessageBroker(store, new TestLog(), bounds);
        LogRecordHeader previous = default;
        for (int index = 1; index <= count; index++)
        {
            LogEntry entry = ReadEntry(reader, previous);
            previous = entry.Header;
            broker.Apply(entry);
            if (index % EntriesPerRestart == 0)
            {
                broker.Checkpoint(store);
                broker = new MessageBroker(store, new TestLog(), bounds);
            }

            if (index % EntriesPerHash == 0 || index == count)
            {
                Assert.Equal((index, reader.ReadUInt64()), (index, broker.Applied.Hash));
                Assert.Equal((index, reader.ReadInt64()), (index, broker.TryDigest(entry.Index, turn: 0)!.Hash));
            }
        }
    }

    private static LogEntry ReadEntry(BinaryReader reader, LogRecordHeader previous)
    {
        var kind = (EntryKind)reader.ReadByte();
        var term = new Term((ulong)reader.Read7BitEncodedInt64());
        var time = new EntryTime(
            previous.TimestampUs + reader.Read7BitEncodedInt64(), previous.HybridTime + (ulong)reader.Read7BitEncodedInt64(), reader.ReadUInt16());
        Proposal proposal = Proposal.Of(kind, reader.ReadBytes(reader.Read7BitEncodedInt()));
        proposal.Time = time;
        return LogEntry.Seal(proposal, previous.Index.Next, term, group: 1, previous.Checksum);
    }

    private static string FindFolder([CallerFilePath] string source = "") => Path.Combine(Path.GetDirectoryName(source)!, "OldLogs");
}
