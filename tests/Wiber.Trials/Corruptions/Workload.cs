using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>Writes to every kind of state in rounds. The number of rounds determines the correct response to every request.</summary>
internal sealed class Workload(int rounds)
{
    private const string Events = "events";
    private const string Table = "table";
    private const string Jobs = "jobs";
    private const string Filler = "filler";
    private const string Probes = "probes";
    private const string Group = "readers";
    private const string Queue = "workers";
    private const string Worker = "worker";
    private const int EventsPerRound = 4;
    private const int Keys = 3;

    /// <summary>Fills a segment in three rounds, and expires, so that the nodes keep archiving and writing checkpoints.</summary>
    private static readonly OutgoingMessage Padding = OutgoingMessage.Text(new string('x', 18_000));

    private int _probes;

    public int Rounds { get; private set; } = rounds;

    public static async Task CreateTopicsAsync(WiberClient client)
    {
        await client.CreateTopicAsync(new NewTopic { Topic = Table, CleanupPolicy = CleanupPolicies.Compact });
        await client.CreateTopicAsync(new NewTopic { Topic = Filler, RetentionMessages = 1 });
        await client.EnsureQueueAsync(Queue, Jobs);
    }

    /// <exception cref="FindingException">A response is wrong.</exception>
    public async Task WriteAsync(WiberClient client)
    {
        int first = Rounds * EventsPerRound;
        int[] numbers = [.. Enumerable.Range(first, EventsPerRound)];

        // A node that has lost an id stores its message again.
        numbers = first == 0 ? numbers : [first / 2, first - 1, .. numbers];
        IReadOnlyList<PublishAnswer> results =
            await client.PublishAsync(Events, [.. numbers.Select(number => OutgoingMessage.Text(Event(number)) with { Id = $"{number}" })]);
        Require("offsets", numbers.Select(number => $"{number}"), results.Select(result => $"{result.Offset}"));
        await Task.WhenAll(
            client.PublishAsync(Table, OutgoingMessage.Text($"{Rounds}") with { Key = $"{Rounds % Keys}" }),
            client.PublishAsync(Jobs, OutgoingMessage.Text($"{Rounds}")),
            client.PublishAsync(Filler, Padding),
            client.CommitAsync(
                Group, new GroupCommit { Offsets = [new CommitOffset { Topic = Events, Partition = 0, Offset = Rounds + 1 }] }));

        GroupAssignment member =
            await client.JoinGroupAsync(Queue, Worker, new GroupJoin { Topics = [Jobs], Queue = true });
        var request = new LeaseRequest { JoinedAt = member.JoinedAt, After = 0, Max = 10 };
        LeaseResponse lease = await client.LeaseAsync(Queue, Worker, request, TimeSpan.FromSeconds(5));
        Require("jobs", [$"{Rounds}"], lease.Messages.Select(job => job.GetText()));
        var done = new JobRange { Topic = Jobs, Partition = 0, Offset = Rounds };
        await client.LeaseAsync(Queue, Worker, request with { After = lease.Lease, Max = 0, Acknowledged = [done] });
        await client.LeaveGroupAsync(Queue, Worker, member.JoinedAt);
        Rounds++;
    }

    /// <summary>Ends the log with a message. The loss of a round's last entry would not show in any response.</summary>
    public async Task WriteProbeAsync(WiberClient client) => await client.PublishAsync(Probes, OutgoingMessage.Text($"{_probes++}"));

    /// <summary>Reads everything from one node. Returns false if the node is unavailable or lagging.</summary>
    /// <exception cref="FindingException">A response is wrong.</exception>
    public async Task<bool> TryVerifyAsync(WiberClient node)
    {
        try
        {
            Require(
                "events",
                Enumerable.Range(0, Rounds * EventsPerRound).Select(number => $"{number} {number} {Event(number)}"),
                (await ReadAsync(node, Events)).Select(message => $"{message.Offset} {message.Id} {message.GetText()}"));
            Require(
                "latest values",
                Enumerable.Range(Rounds - Keys, Keys).Select(round => $"{round} {round % Keys} {round}"),
                (await ReadAsync(node, Table)).TakeLast(Keys).Select(message => $"{message.Offset} {message.Key} {message.GetText()}"));
            Require(
                "probes",
                Enumerable.Range(0, _probes).Select(number => $"{number}"),
                _probes == 0 ? [] : (await ReadAsync(node, Probes)).Select(message => message.GetText()));
            foreach (string group in (string[])[Group, Queue])
            {
                // This is a local read, which lags if the node has restarted since the reads above.
                IReadOnlyList<GroupPartition> partitions = (await node.GetGroupAsync(group)).Partitions;
                if (partitions is [var only] && only.Offset < Rounds)
                {
                    return false;
                }

                Require($"offset of {group}", [$"{Rounds}"], partitions.Select(each => $"{each.Offset}"));
            }

            return true;
        }
        catch (WiberApiException error) when (error.IsTransient)
        {
            return false;
        }
    }

    private static string Event(int number) => new Random(number).GetHexString(200);

    private static async Task<List<Message>> ReadAsync(WiberClient node, string topic)
    {
        var messages = new List<Message>();
        FetchAnswer? page = null;
        do
        {
            FetchStart start = page is null ? FetchStart.Earliest : FetchStart.At(page.NextOffset);
            page = await node.FetchAsync(topic, start, limit: 10_000, consistency: ReadConsistency.Linearizable);
            messages.AddRange(page.Messages);
        }
        while (page.Messages.Count > 0 && page.NextOffset < page.EndOffset);
        return messages;
    }

    private static void Require(string what, IEnumerable<string> expected, IEnumerable<string> found)
    {
        foreach ((string right, string actual) in expected.Append("the end").Zip(found.Append("the end")))
        {
            if (right != actual)
            {
                throw new FindingException($"wrong {what}: expected {right}, found {actual}");
            }
        }
    }
}

/// <summary>A node broke a guarantee.</summary>
internal sealed class FindingException(string message) : Exception(message);
