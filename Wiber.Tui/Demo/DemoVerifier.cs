using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.Tui.Demo;

/// <summary>
/// Compares what was acknowledged with what a node gives back, and nodes with each other. Pure; trusts neither side.
/// </summary>
internal static class DemoVerifier
{
    /// <summary>
    /// Finds everything by which what was read is not exactly what was acknowledged. Messages are matched by their ids; one whose
    /// id was changed is missing under the old one and a phantom under the new one.
    /// </summary>
    /// <param name="acknowledged">All messages that were sent, in any order.</param>
    /// <param name="read">All messages of the partition, as they were read.</param>
    public static IReadOnlyList<Finding> Verify(
        IReadOnlyCollection<AcknowledgedMessage> acknowledged, IReadOnlyList<ReadMessage> read)
    {
        var findings = new List<Finding>();
        Dictionary<string, AcknowledgedMessage> sent = acknowledged.ToDictionary(message => message.Id);
        ILookup<string, ReadMessage> found = read.ToLookup(message => message.Id);
        foreach (AcknowledgedMessage message in acknowledged)
        {
            findings.AddRange(VerifyOne(message, found[message.Id].ToArray()));
        }

        findings.AddRange(found.Where(group => !sent.ContainsKey(group.Key)).Select(group => new Finding(
            FindingKind.Phantom, $"{group.Key} at offset {Offsets(group)} was never sent")));
        findings.AddRange(VerifyOffsets(read));
        findings.AddRange(VerifyOrder(sent, read));
        return findings;
    }

    /// <summary>Finds the offsets at which two nodes do not hold the same message.</summary>
    public static IReadOnlyList<Finding> Compare(
        string node, IReadOnlyList<ReadMessage> read, string otherNode, IReadOnlyList<ReadMessage> otherRead)
    {
        var findings = new List<Finding>();
        for (int i = 0; i < Math.Max(read.Count, otherRead.Count); i++)
        {
            ReadMessage? one = read.ElementAtOrDefault(i);
            ReadMessage? other = otherRead.ElementAtOrDefault(i);
            if (one != other)
            {
                findings.Add(new Finding(
                    FindingKind.NodesDiffer, $"message {i} is {Show(one)} on {node} and {Show(other)} on {otherNode}"));
            }
        }

        return findings;
    }

    private static IEnumerable<Finding> VerifyOne(AcknowledgedMessage message, ReadMessage[] found)
    {
        if (found.Length == 0)
        {
            yield return new Finding(
                FindingKind.Missing, $"{message.Id} was acknowledged at offset {message.Offset} but is missing");
            yield break;
        }

        if (found.Length > 1)
        {
            yield return new Finding(FindingKind.Doubled, $"{message.Id} is duplicated at offsets {Offsets(found)}");
        }

        if (found.All(each => each.Offset != message.Offset))
        {
            yield return new Finding(
                FindingKind.WrongOffset, $"{message.Id} was acknowledged at offset {message.Offset} but is stored at {Offsets(found)}");
        }

        foreach (ReadMessage altered in found.Where(each => each.Payload != message.Payload))
        {
            yield return new Finding(
                FindingKind.Altered,
                $"{message.Id} at offset {altered.Offset} was sent as \"{message.Payload}\" but is stored as \"{altered.Payload}\"");
        }
    }

    private static IEnumerable<Finding> VerifyOffsets(IReadOnlyList<ReadMessage> read)
    {
        for (int i = 0; i < read.Count; i++)
        {
            long expected = i == 0 ? 0 : read[i - 1].Offset + 1;
            if (read[i].Offset != expected)
            {
                yield return new Finding(FindingKind.OffsetGap, $"found offset {read[i].Offset} where offset {expected} was expected");
            }
        }
    }

    private static IEnumerable<Finding> VerifyOrder(
        Dictionary<string, AcknowledgedMessage> sent, IReadOnlyList<ReadMessage> read)
    {
        var last = new Dictionary<int, AcknowledgedMessage>();
        foreach (ReadMessage each in read)
        {
            if (!sent.TryGetValue(each.Id, out AcknowledgedMessage? message))
            {
                continue;
            }

            if (last.TryGetValue(message.Producer, out AcknowledgedMessage? before) && before.Sequence > message.Sequence)
            {
                yield return new Finding(
                    FindingKind.OutOfOrder,
                    $"{message.Id} at offset {each.Offset} comes after {before.Id}, which was sent later");
            }

            last[message.Producer] = message;
        }
    }

    private static string Offsets(IEnumerable<ReadMessage> messages) =>
        string.Join(", ", messages.Select(message => message.Offset));

    private static string Show(ReadMessage? message) =>
        message is null ? "missing" : $"{message.Id} \"{message.Payload}\" at offset {message.Offset} ({message.Stamp})";
}

/// <summary>A difference between what was acknowledged and what is there.</summary>
/// <param name="Kind">What is wrong.</param>
/// <param name="Detail">With which message, in words.</param>
internal sealed record Finding(FindingKind Kind, string Detail)
{
    public override string ToString() => $"{Kind}: {Detail}";
}

/// <summary>What can be wrong with what a node gave back.</summary>
internal enum FindingKind
{
    /// <summary>An acknowledged message is not there.</summary>
    Missing,

    /// <summary>A message is there more than once.</summary>
    Doubled,

    /// <summary>A message has another payload than was sent.</summary>
    Altered,

    /// <summary>A message is not at the offset that was acknowledged.</summary>
    WrongOffset,

    /// <summary>A producer's messages are not in the order in which they were sent.</summary>
    OutOfOrder,

    /// <summary>A message is there that nobody sent.</summary>
    Phantom,

    /// <summary>Offsets do not count up one by one from 0.</summary>
    OffsetGap,

    /// <summary>Two nodes hold different messages at an offset.</summary>
    NodesDiffer,
}

/// <summary>Waits until all nodes have applied the same log.</summary>
internal static class LogAgreement
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>Asks until all nodes name the same index; then their hashes must be the same.</summary>
    /// <returns>The nodes' last answers; their hashes may differ, and their indexes too if time ran out.</returns>
    /// <exception cref="WiberApiException">A node does not answer at the deadline.</exception>
    public static async Task<IReadOnlyList<NodeStatus>> WaitAsync(
        WiberClient client, ClusterConfig config, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            bool isLate = Stopwatch.GetElapsedTime(start) >= timeout;
            try
            {
                NodeStatus[] nodes = await Task.WhenAll(
                    config.Nodes.Select(node => client.GetStatusAsync(node.ClientUri, cancellationToken)));
                if (isLate || nodes.All(node => node.LogHash is not null && node.LogHash.Index == nodes[0].LogHash?.Index))
                {
                    return nodes;
                }
            }
            catch (WiberApiException) when (!isLate)
            {
                // A node that has just started may not answer yet.
            }

            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <summary>True if all nodes hold the same log.</summary>
    public static bool IsSame(IReadOnlyList<NodeStatus> nodes) => nodes.All(
        node => node.LogHash is not null
            && node.LogHash.Index == nodes[0].LogHash?.Index
            && node.LogHash.Hash == nodes[0].LogHash?.Hash);
}

/// <summary>Reads a topic from one node and no other.</summary>
internal static class NodeReader
{
    private const int FetchLimit = 1000;

    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Reads a partition from its beginning to its end, waiting a while for a follower to have so many messages.
    /// </summary>
    /// <exception cref="WiberApiException">The node did not answer.</exception>
    public static async Task<IReadOnlyList<ReadMessage>> ReadAllAsync(
        NodeConfig node, string topic, int countMin, CancellationToken cancellationToken)
    {
        using var client = new WiberClient([node.ClientUri]);
        long deadline = Environment.TickCount64 + (long)ArrivalTimeout.TotalMilliseconds;
        var read = new List<ReadMessage>();
        FetchStart next = FetchStart.Earliest;
        while (true)
        {
            FetchAnswer answer = await client.FetchAsync(
                topic, next, FetchLimit, consistency: ReadConsistency.Local, cancellationToken: cancellationToken);
            read.AddRange(answer.Messages.Select(ToReadMessage));
            next = FetchStart.At(answer.NextOffset);
            bool isAtEnd = answer.Messages.Count == 0 || answer.NextOffset >= answer.EndOffset;
            if (isAtEnd && (read.Count >= countMin || Environment.TickCount64 >= deadline))
            {
                return read;
            }

            if (isAtEnd)
            {
                await Task.Delay(20, cancellationToken);
            }
        }
    }

    private static ReadMessage ToReadMessage(Message message) =>
        new(message.Offset, message.Id ?? "", message.GetText(), $"{message.Timestamp:O} {message.Hlc} {message.Term}");
}

/// <summary>A message as a node gave it back.</summary>
/// <param name="Offset">Its place.</param>
/// <param name="Id">Its id.</param>
/// <param name="Payload">Its payload.</param>
/// <param name="Stamp">What the cluster itself gave it: time, hybrid clock and term.</param>
internal sealed record ReadMessage(long Offset, string Id, string Payload, string Stamp);
