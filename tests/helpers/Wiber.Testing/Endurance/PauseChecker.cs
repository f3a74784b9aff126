using System.Globalization;

namespace Wiber.Testing.Endurance;

/// <summary>A wait of a client that ended at <paramref name="EndMs"/>.</summary>
/// <param name="Client">The producer, reader or group.</param>
/// <param name="EndMs">When the client made progress again.</param>
/// <param name="Ms">The length of the wait, without the time of outages.</param>
public readonly record struct ClientPause(string Client, long EndMs, long Ms)
{
    /// <summary>The prefix of the names of Kafka clients, whose timeouts Wiber does not control.</summary>
    public const string KafkaPrefix = "kafka-";

    public bool IsOfKafkaClient => Client.StartsWith(KafkaPrefix, StringComparison.Ordinal);
}

/// <summary>Measures how long producers waited for an acknowledgement, and consumers for a message that was available.</summary>
public sealed class PauseChecker(EnduranceHistory history)
{
    public const long LimitMs = 5_000;

    /// <summary>Kafka clients have their own timeouts, so this limit only shows that they resume.</summary>
    private const long KafkaLimitMs = 60_000;

    private const long ShortestMs = 300;

    public IEnumerable<string> FindLong() => Measure()
        .Where(pause => pause is { Ms: > LimitMs, IsOfKafkaClient: false } or { Ms: > KafkaLimitMs })
        .OrderBy(pause => pause.EndMs)
        .Select(pause => $"{pause.Client} paused for {pause.Ms} ms, and resumed {history.At(pause.EndMs)}, after "
            + history[Observed.Event].LastOrDefault(each => each.Ms < pause.EndMs - LimitMs).Text);

    public IEnumerable<ClientPause> Measure() => history[Observed.Expected].SelectMany(Measure).Concat(MeasureTransactions());

    private static long Overlap(Observation[] outages, long from, long to)
    {
        long total = 0;
        foreach (Observation outage in outages)
        {
            (long start, long end) = (Math.Max(from, outage.Ms), Math.Min(to, outage.Number));
            if (end > start)
            {
                total += end - start;
                from = end;
            }
        }

        return total;
    }

    /// <param name="progress">The steps of one client, in order.</param>
    /// <param name="outages">The times that do not count.</param>
    /// <param name="available">When each message became available; null for a producer, which always has one.</param>
    private static IEnumerable<ClientPause> FindGaps(
        Observation[] progress, Observation[] outages, Dictionary<long, long>? available)
    {
        // A consumer waited from when the oldest message that it has yet to receive became available.
        long oldest = long.MaxValue;
        for (int i = progress.Length - 1; i > 0; i--)
        {
            oldest = Math.Min(oldest, available?.GetValueOrDefault(progress[i].Number, oldest) ?? 0);
            (long from, long to) = (Math.Max(progress[i - 1].Ms, oldest), progress[i].Ms);
            if (from < to - ShortestMs)
            {
                yield return new ClientPause(progress[i].Client, to, to - from - Overlap(outages, from, to));
            }
        }
    }

    private IEnumerable<ClientPause> Measure(Observation client)
    {
        Observation[] outages = FindOutages(client.Client);
        Dictionary<long, long> available = FindAvailability(client);
        Observed kind = client.Text switch
        {
            Roles.Producer => Observed.Acked,
            Roles.Workers => Observed.Done,
            _ => Observed.Read,
        };

        // A consumer must make progress in every partition, and a repeated job does not count.
        return history.Of(kind, client).OrderBy(each => each.Ms)
            .DistinctBy(each => (each.Number, each.Partition, each.Offset))
            .GroupBy(each => kind == Observed.Acked ? 0 : each.Partition)
            .SelectMany(progress => FindGaps([.. progress], outages, kind == Observed.Acked ? null : available));
    }

    private IEnumerable<ClientPause> MeasureTransactions() => history[Observed.Transaction]
        .Where(each => each.Text == "Committed").GroupBy(each => each.Client)
        .SelectMany(commits => FindGaps([.. commits], FindOutages(commits.Key), available: null));

    private Observation[] FindOutages(string client) =>
        [.. history[Observed.Outage].Where(each => each.Client == Observation.Any || each.Client == client).OrderBy(each => each.Ms)];

    private Dictionary<long, long> FindAvailability(Observation client)
    {
        IEnumerable<Observation> steps = client.Text == Roles.LedgerReader
            ? history[Observed.Transaction].GroupBy(each => each.Number).Select(attempt => attempt.Last())
                .Where(each => each.Text == "Committed")
            : history.AckedIn(client.Topic).Values;

        // A delay starts when the leader stores the message, which can be many retries after the producer's first attempt.
        ILookup<long, long> delays = history[Observed.Due].Where(each => each.Topic == client.Topic)
            .ToLookup(each => each.Number, each => long.Parse(each.Text, CultureInfo.InvariantCulture));
        return steps.ToDictionary(each => each.Number, each => each.Ms + delays[each.Number].FirstOrDefault());
    }
}
