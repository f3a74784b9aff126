using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Jobs;

/// <summary>
/// One log entry that stores the records of jobs and then acknowledges those jobs. It requires
/// <see cref="ClusterFeature.JobRows"/>.
/// </summary>
/// <remarks>
/// The entry is a conditional batch, whose condition neither a client nor a mirror can write. Its expected offset is the
/// complement of the member's join entry, and its witness is the member's last lease. The keys, see
/// <see cref="JobOutput.KeyOf"/>, name the jobs.
/// </remarks>
internal static class AcknowledgingBatch
{
    public static bool IsIn(in MessageBatchReader batch) => BatchKinds.Of(batch) == BatchKind.Acknowledging;

    /// <param name="records">A batch of records of one queue.</param>
    /// <param name="poll">Identifies the member and its last lease.</param>
    public static Proposal Encode(ReadOnlySpan<byte> records, ExchangeJobs poll) =>
        Proposal.Of(EntryKind.Messages, BatchCondition.Add(records, ~(long)poll.JoinedAt.Value, poll.After.Value));

    /// <summary>Returns the command that a batch stands for. It names no member if the member has left.</summary>
    public static ExchangeJobs ToCommand(MessageBatchReader batch, JobQueries queries)
    {
        var joinedAt = new LogIndex((ulong)~batch.ExpectedOffset!.Value);
        var results = new JobResult[batch.Count];
        string queue = "";
        while (batch.MoveNext())
        {
            string[] key = Encoding.UTF8.GetString(batch.Current.Key).Split('/');
            var job = new JobId(new TopicPartition((int)Parse(key[^3]), (int)Parse(key[^2])), Parse(key[^1]));
            (queue, results[batch.Position]) = (string.Join('/', key[..^3]), new JobResult(job, 1, JobResultKind.Acknowledged));
        }

        queries.TryFindJobs(
            queue, jobs => jobs.Members.FirstOrDefault(each => each.JoinedAt == joinedAt)?.Name, out string? member);
        return new ExchangeJobs(queue, member ?? "", joinedAt, new LogIndex(batch.Witness!.Value)) { Results = results };
    }

    private static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
}
