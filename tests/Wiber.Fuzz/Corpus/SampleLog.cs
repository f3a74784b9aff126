using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;

namespace Wiber.Fuzz.Corpus;

/// <summary>Entries that follow one another, of every kind, and what they are made of.</summary>
internal static class SampleLog
{
    public const uint Group = 1;

    private const long TimestampUs = 1_769_860_800_123_456;

    /// <summary>Two voters and a learner.</summary>
    public static Membership Membership { get; } = new(
    [
        new Member(new NodeId("n1", 0x90c1f2d83b5a6e47), MemberRole.Voter, "127.0.0.1", 4001, 5001),
        new Member(new NodeId("n2", 2), MemberRole.Voter, "host-2.example", 65_535, 1),
        new Member(new NodeId("n3", 3), MemberRole.Learner, "::1", 4003, 5003),
    ]);

    /// <summary>The entries, from index 1 on, in terms 1 and 2.</summary>
    public static IReadOnlyList<LogEntry> Entries { get; } = MakeEntries();

    private static List<LogEntry> MakeEntries()
    {
        var entries = new List<LogEntry>();
        Append(entries, EntryKind.NoOp, []);
        Append(entries, EntryKind.Membership, Membership.Encode());
        foreach (byte[] batch in SampleMessages.Batches)
        {
            Append(entries, EntryKind.Messages, batch);
        }

        foreach (BrokerCommand command in SampleCommands.All)
        {
            Append(entries, EntryKind.Command, command.Encode());
        }

        return entries;
    }

    private static void Append(List<LogEntry> entries, EntryKind kind, ReadOnlySpan<byte> body)
    {
        Proposal proposal = Proposal.Of(kind, body);
        proposal.Time = new EntryTime(TimestampUs + entries.Count, (ulong)(TimestampUs + entries.Count) << 12, 9);
        var index = new LogIndex((ulong)entries.Count + 1);
        var term = new Term(index.Value < 6 ? 1ul : 2ul);
        uint chain = entries.Count == 0 ? 0 : entries[^1].Header.Checksum;
        entries.Add(LogEntry.Seal(proposal, index, term, Group, chain));
    }
}
