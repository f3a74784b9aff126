using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;
using Wiber.Testing.Histories;
using Wiber.Testing.Linearizability;

namespace Wiber.Trials;

/// <summary>
/// Eight writers increment one key with conditional publishes. Each round kills the leader under load, and ends with no operation in
/// flight, so that its history can be checked by itself.
/// </summary>
internal sealed class CounterTrial
{
    private const string Topic = "counters";
    private const int Writers = 8;
    private const int IncrementsPerRound = 50;

    private static readonly MessageFilter Counter = new() { Key = "visits", Current = true };

    private readonly ConcurrentQueue<KeyOperation> _history = new();
    private int _conflicts;
    private int _retriedSuccesses;

    public async Task<int> RunAsync(int rounds)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 3, CleanupPolicy = CleanupPolicies.Compact });
        (long offset, int value) = await ReadAsync(cluster.Client);
        for (int round = 1; round <= rounds; round++)
        {
            _history.Clear();
            string leader = await cluster.WaitForLeaderAsync();
            var writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => WriteAsync(cluster)));
            while (_history.Count < Writers * IncrementsPerRound && !writing.IsCompleted)
            {
                await Task.Delay(1);
            }

            await cluster.Node(leader).KillAsync();
            await cluster.Node(leader).StartAsync();
            await writing;
            await cluster.WaitForCatchUpAsync();

            var checker = new LinearizabilityChecker<KeyOperation, KeyOperation>(new KeySpecification(offset));
            (offset, value) = await ReadAsync(cluster.Client);
            LinearizabilityResult<KeyOperation> result = checker.Check(_history);
            Console.WriteLine(
                $"{round,3}. killed {leader}: counter {value}, {_history.Count} operations, {result.Verdict} {result.Obstacle}");
            if (value != round * Writers * IncrementsPerRound || result.Verdict != LinearizabilityVerdict.Linearizable)
            {
                return 1;
            }
        }

        await cluster.WaitForEqualHashesAsync();
        Console.WriteLine($"counter {value} at offset {offset}; {_conflicts} conflicts; {_retriedSuccesses} retried successes");
        return offset == value - 1 ? 0 : 1;
    }

    private async Task WriteAsync(TestCluster cluster)
    {
        using var client = new WiberClient(cluster.Config);
        for (int done = 0; done < IncrementsPerRound;)
        {
            (long offset, int value) = await ReadAsync(client);
            long invoked = Stopwatch.GetTimestamp();
            long? stored = await PublishAsync(
                client, OutgoingMessage.Text($"{value + 1}") with { Key = Counter.Key, ExpectedOffset = offset });
            _history.Enqueue(new KeyOperation(invoked, Stopwatch.GetTimestamp(), offset, stored));
            done += stored is null ? 0 : 1;
        }
    }

    private async Task<(long Offset, int Value)> ReadAsync(WiberClient client)
    {
        long invoked = Stopwatch.GetTimestamp();
        FetchAnswer page = await client.FetchAsync(Topic, FetchStart.Last(1), filter: Counter, consistency: ReadConsistency.Linearizable);
        (long offset, int value) = page.Messages is [var current]
            ? (current.Offset, int.Parse(current.GetText(), CultureInfo.InvariantCulture))
            : (OutgoingMessage.NoValue, 0);
        _history.Enqueue(new KeyOperation(invoked, Stopwatch.GetTimestamp(), null, offset));
        return (offset, value);
    }

    /// <summary>Returns null for a conflict. An unknown outcome fails the trial.</summary>
    private async Task<long?> PublishAsync(WiberClient client, OutgoingMessage message)
    {
        try
        {
            PublishAnswer result = await client.PublishAsync(Topic, message);
            Interlocked.Add(ref _retriedSuccesses, result.Duplicate ? 1 : 0);
            return result.Offset;
        }
        catch (WiberApiException error) when (error is { Code: WiberErrorCodes.ConditionFailed, MayBeStored: false })
        {
            Interlocked.Increment(ref _conflicts);
            return null;
        }
    }
}
