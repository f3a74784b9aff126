using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Lists the members that have sent no heartbeat since an election, for the next leader. It replaces the previous report. Nodes keep
/// it only in memory, because a lost report merely delays an expiry.
/// <code>
/// i32 count; per member: u64 entry of its join or classic key, i64 milliseconds for which leaders have waited for it
/// </code>
/// </summary>
/// <param name="Members">Up to <see cref="MembersMax"/>.</param>
internal sealed record ReportSilence(IReadOnlyList<(LogIndex JoinedAt, long SilentMs)> Members) : BrokerCommand
{
    public const int MembersMax = 1_000;

    private const int MemberBytes = 16;
    private const ulong ClassicBit = 1UL << 63;

    public override bool IsValid => Members.Count <= MembersMax && Members.All(each => each.SilentMs >= 0);

    public override CommandInfo Info =>
        new(BrokerCommandType.ReportSilence, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    /// <summary>A classic member has no join entry, so a hash of its unique id, past every log index, identifies it.</summary>
    public static LogIndex ClassicKey(string memberId) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(memberId))) | ClassicBit);

    public static bool IsClassic(LogIndex key) => key.Value >= ClassicBit;

    public static ReportSilence Read(ref FieldReader reader)
    {
        var members = new (LogIndex, long)[reader.ReadCount(MembersMax, MemberBytes)];
        for (int i = 0; i < members.Length; i++)
        {
            members[i] = (reader.ReadIndex(), reader.ReadInt64());
        }

        return new ReportSilence(members);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Members.Count);
        foreach ((LogIndex joinedAt, long silentMs) in Members)
        {
            writer.Write(joinedAt);
            writer.Write(silentMs);
        }
    }
}
