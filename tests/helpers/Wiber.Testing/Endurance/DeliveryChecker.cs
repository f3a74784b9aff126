using Wiber.Testing.Transfers;

namespace Wiber.Testing.Endurance;

/// <summary>Compares what readers and workers received with what was acknowledged. Each method returns findings.</summary>
public sealed class DeliveryChecker(EnduranceHistory history)
{
    /// <summary>Delays run on cluster time, which may differ from the machine's clock by this much.</summary>
    private const long ClockErrorMs = 100;

    private IEnumerable<Observation> Readers => history.Expected(Roles.Reader).Concat(history[Observed.Scanned]);

    /// <summary>Finds producers without an acknowledged message, whose readers would pass every check.</summary>
    public IEnumerable<string> FindIdle() => history.Expected(Roles.Producer)
        .Where(producer => !history.Of(Observed.Acked, producer).Any())
        .Select(producer => $"{producer.Client} had no message of {producer.Topic} acknowledged");

    public IEnumerable<string> FindLost() => Readers.SelectMany(reader =>
    {
        long until = reader.Kind == Observed.Scanned ? reader.Ms : long.MaxValue;
        return history.IsCompacted(reader.Topic) ? FindStaleKeys(reader, until) : FindMissing(reader, Observed.Read, until);
    });

    public IEnumerable<string> FindSkippedJobs() =>
        history.Expected(Roles.Workers).SelectMany(group => FindMissing(group, Observed.Done, long.MaxValue));

    public IEnumerable<string> FindDuplicates() =>
        from reader in Readers
        from count in history.Of(Observed.Read, reader).CountBy(read => read.Number)
        where count.Value > 1
        select $"{reader.Client} read message {count.Key} of {reader.Topic} {count.Value} times";

    /// <summary>Finds messages that were never acknowledged, or whose content or position has changed.</summary>
    public IEnumerable<string> FindChanged() =>
        from client in Readers.Concat(history.Expected(Roles.Workers))
        from read in history.Of(Observed.Read, client).Concat(history.Of(Observed.Done, client))
        let acked = history.AckedIn(client.Topic).GetValueOrDefault(read.Number)
        where acked.Text != read.Text || Differ(acked.Partition, read.Partition) || Differ(acked.Offset, read.Offset)
        select $"received \"{read}\", but {(acked.Text is null ? "it was never acknowledged" : $"acknowledged was \"{acked}\"")}";

    /// <summary>Readers get each partition in order. Workers may repeat jobs, but first finish those of a key in order.</summary>
    public IEnumerable<string> FindReordered()
    {
        IEnumerable<IEnumerable<Observation>> partitions =
            from reader in Readers.Concat(history.Expected(Roles.LedgerReader))
            from partition in history.Of(Observed.Read, reader).GroupBy(read => read.Partition)
            select partition;
        IEnumerable<IEnumerable<Observation>> keys =
            from workers in history.Expected(Roles.Workers)
            from key in history.Of(Observed.Done, workers).OrderBy(job => job.Ms).DistinctBy(job => job.Number)
                .GroupBy(job => job.Key)
            where key.Key.Length > 0
            select key;
        return
            from sequence in partitions.Concat(keys)
            from pair in sequence.Zip(sequence.Skip(1))
            where pair.Second.Number < pair.First.Number || pair.Second.Offset < pair.First.Offset
            select $"received \"{pair.Second}\" after \"{pair.First}\"";
    }

    public IEnumerable<string> FindEarly()
    {
        ILookup<(string, long), long> due = history[Observed.Due].ToLookup(each => (each.Topic, each.Number), each => each.Ms);
        return
            from read in history[Observed.Read]
            from ms in due[(read.Topic, read.Number)]
            where read.Ms < ms - ClockErrorMs
            select $"{read.Client} read message {read.Number} of {read.Topic} {ms - read.Ms} ms before it was due";
    }

    /// <summary>Finds aborted reads, torn transactions and lost commits.</summary>
    public IEnumerable<string> FindBrokenTransactions()
    {
        Dictionary<long, TransferOutcome> outcomes = history[Observed.Transaction].GroupBy(each => each.Number)
            .ToDictionary(attempt => attempt.Key, attempt => Enum.Parse<TransferOutcome>(attempt.Last().Text));
        long[] offsets = [.. history[Observed.Committed].Select(each => each.Number)];
        return history.Expected(Roles.LedgerReader).SelectMany(reader => TransferChecker
            .Check(outcomes, offsets, [.. history.Of(Observed.Read, reader).Select(read => LedgerEntry.Parse(read.Text))])
            .Concat(offsets is [> 0] ? [] : ["the transactional worker committed nothing, or did not finish"])
            .Select(finding => $"{reader.Client}: {finding}"));
    }

    private static bool Differ(long one, long other) => one >= 0 && other >= 0 && one != other;

    private IEnumerable<string> FindMissing(Observation client, Observed kind, long until)
    {
        HashSet<long> received = [.. history.Of(kind, client).Select(each => each.Number)];
        return history.AckedIn(client.Topic).Values
            .Where(acked => acked.Ms < until && !received.Contains(acked.Number))
            .Select(acked => $"{client.Client} lacks message {acked.Number} of {client.Topic}, acked {history.At(acked.Ms)}");
    }

    /// <summary>A key must end with its last acknowledged message or a later one, or be absent after a tombstone.</summary>
    private IEnumerable<string> FindStaleKeys(Observation reader, long until)
    {
        ILookup<string, Observation> read = history.Of(Observed.Read, reader).ToLookup(each => each.Key);
        foreach (IGrouping<string, Observation> key in history.AckedIn(reader.Topic).Values.GroupBy(each => each.Key))
        {
            long last = key.Where(acked => acked.Ms < until).Select(acked => acked.Number).DefaultIfEmpty(-1).Max();
            bool isCurrent = read.Contains(key.Key)
                ? read[key.Key].Last().Number >= last
                : last < 0 || key.Any(acked => acked.Number >= last && acked.Text.EndsWith('='));
            if (!isCurrent)
            {
                yield return $"{reader.Client} lacks message {last} of {reader.Topic}, the latest of the key {key.Key}";
            }
        }
    }
}
