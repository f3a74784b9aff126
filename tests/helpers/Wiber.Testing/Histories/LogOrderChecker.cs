namespace Wiber.Testing.Histories;

/// <summary>
/// Decides whether the history of one append-only log is linearizable, in the time of a sort. The answers themselves name the
/// order: what is stored at offset 0, reads with end 1, what is stored at offset 1, and so on; so there is nothing to search,
/// only to look whether that order goes against time.
/// </summary>
/// <remarks>
/// <para>A read with end e has rank 2e. A publish at offset o, acknowledged or read, has rank 2o + 1. A rejected publish, or an
/// unknown publish that was never read, has no rank.</para>
/// <para>A topic's history is linearizable if and only if three rules hold:</para>
/// <list type="number">
/// <item>Contents agree. Across all acknowledgements and reads, each offset has one payload and each payload one offset
/// (<c>Disagreement</c>, <c>Duplicate</c>). Each payload was published and not rejected (<c>Phantom</c>). Each read returns all
/// messages between its start and its end, up to its limit (<c>MalformedRead</c>).</item>
/// <item>There are no holes. Every offset below the highest end offset belongs to a publish. A hole is an offset that no response
/// showed. The checker fills holes, lowest first, with publishes whose outcome is unknown and whose payload no read returned,
/// earliest first. If there are too few such publishes, or one started too late, it reports <c>Hole</c>.</item>
/// <item>Ranks respect real time. There are no operations x and y with rank(x) &lt; rank(y) where y completed before x
/// started.</item>
/// </list>
/// <para>A linearizable history obeys the checker's rules. A log only grows, so all responses agree on its contents (rule 1). A
/// publish at offset o (rank 2o + 1) happens when the log has o messages. A read with end offset e (rank 2e) happens when it has
/// e. Any linearization is therefore sorted by rank. It respects real time, so the ranks do too (rule 3).</para>
/// <para>Rule 2 fills the holes in the best possible way. The checker cannot know which publish with an unknown outcome filled
/// which hole. Such a publish fits a hole if it started before every operation later in the log completed. That deadline never
/// gets earlier for higher holes. So if any assignment of publishes to holes meets all deadlines, giving the lowest hole the
/// earliest publish does too.</para>
/// <para>A history that obeys the checker's rules is linearizable. Sort the operations by position in the log, and reads at the
/// same position by start time. Omit rejected publishes, and those with unknown outcome that got no offset. Contents agree and no
/// offset is missing (rules 1 and 2), so replaying this order gives every operation its recorded result. The order also respects
/// real time: rule 3 ensures this for operations at different positions, and sorting by start time ensures it for reads at the
/// same position. The order is therefore a linearization.</para>
/// </remarks>
public static class LogOrderChecker
{
    /// <summary>Everything that is wrong with the history of one topic; nothing if and only if it is linearizable.</summary>
    /// <param name="history">
    /// The operations in any order. Payloads of publishes differ from each other; a publish of unknown outcome never completed.
    /// </param>
    public static IReadOnlyList<LogAnomaly> Check(IReadOnlyCollection<LogOperation> history)
    {
        var contents = new LogContents(history);
        var placement = new LogPlacement(history, contents);
        return
        [
            .. contents.Anomalies,
            .. FindMalformedReads(history),
            .. FindPhantoms(history, contents),
            .. placement.Anomalies,
            .. FindReversals(placement.Operations),
        ];
    }

    private static IEnumerable<LogAnomaly> FindMalformedReads(IEnumerable<LogOperation> history) => history
        .OfType<ReadOperation>()
        .Where(read => read.Payloads.Count != read.ExpectedCount)
        .Select(read => new LogAnomaly(
            LogAnomalyKind.MalformedRead,
            read.Topic,
            $"{OperationText.Of(read)} gave {read.Payloads.Count} messages from offset {read.From}, not {read.ExpectedCount}"));

    private static IEnumerable<LogAnomaly> FindPhantoms(IReadOnlyCollection<LogOperation> history, LogContents contents)
    {
        HashSet<string> sent =
        [
            .. history
                .OfType<PublishOperation>()
                .Where(publish => publish.Outcome != PublishOutcome.Refused)
                .Select(publish => publish.Payload),
        ];
        return contents.Known
            .Where(known => !sent.Contains(known.Payload))
            .Select(known => new LogAnomaly(
                LogAnomalyKind.Phantom,
                history.First().Topic,
                $"\"{known.Payload}\" is at offset {known.Offset}, and was refused or not sent at all"));
    }

    /// <summary>
    /// Operations that began after another one was over that has a later place: for each, the one that was over first.
    /// </summary>
    private static IEnumerable<LogAnomaly> FindReversals(IReadOnlyList<PlacedOperation> operations)
    {
        PlacedOperation? first = null;
        foreach (IGrouping<long, PlacedOperation> place in operations
            .GroupBy(placed => placed.Place)
            .OrderByDescending(group => group.Key))
        {
            if (first is { } after)
            {
                foreach (PlacedOperation before in place.Where(placed => placed.Operation.Invoked > after.Operation.Completed))
                {
                    string reason = before.IsGuess ? ", the first that is left for its offset," : "";
                    yield return new LogAnomaly(
                        KindOf(before, after),
                        before.Operation.Topic,
                        $"{OperationText.Of(before.Operation)}{reason} began after "
                        + $"{OperationText.Of(after.Operation)} was over, which has a later place");
                }
            }

            PlacedOperation firstHere = place.MinBy(placed => placed.Operation.Completed);
            if (first is null || firstHere.Operation.Completed < first.Value.Operation.Completed)
            {
                first = firstHere;
            }
        }
    }

    private static LogAnomalyKind KindOf(PlacedOperation before, PlacedOperation after) => (before, after) switch
    {
        ({ IsGuess: true }, _) => LogAnomalyKind.Hole,
        ({ Operation: PublishOperation }, { Operation: PublishOperation }) => LogAnomalyKind.ReorderedPublish,
        ({ Operation: PublishOperation }, _) => LogAnomalyKind.FutureRead,
        (_, { Operation: PublishOperation }) => LogAnomalyKind.StaleRead,
        _ => LogAnomalyKind.NonMonotonicRead,
    };
}
