using Wiber.Client.Faults;
using Wiber.Protocol.Faults;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Faults;

/// <summary>Compares what was acknowledged, stored and delivered with an application's results. It does no I/O.</summary>
internal sealed class DeliveryComparison
{
    private const int FindingsPerKindMax = 5;

    private readonly DeliveryCheck _check;
    private readonly ILookup<string, Message> _stored;
    private readonly List<DeliveryFinding> _findings = [];

    /// <param name="check">The check.</param>
    /// <param name="messages">The stored messages, in the order of each partition.</param>
    /// <param name="record">The faults and events.</param>
    /// <param name="obstacles">Why the group or a fault did not finish.</param>
    public DeliveryComparison(DeliveryCheck check, IReadOnlyList<Message> messages, FaultRecord record, IEnumerable<string> obstacles)
    {
        _check = check;
        (Message Message, string Name)[] all = [.. messages.Select(message => (message, check.By(message)))];
        History = new DeliveryHistory(check, record, all);

        // A dead letter that was sent back is a redelivery, not a second message.
        (Message Message, string Name)[] named = Array.FindAll(all, each => !DeadLetter.IsSentBack(each.Message));
        _stored = named.ToLookup(each => each.Name, each => each.Message);
        string[] results = [.. check.Results?.Invoke() ?? named.Select(each => each.Name)];
        Dictionary<string, int> counts = results.CountBy(name => name).ToDictionary();
        string[] sent = [.. (check.Expected ?? []).Union(_stored.Select(each => each.Key))];
        string[] lost = [.. sent.Except(results)];
        string[] unknown = [.. results.Except(sent)];
        string[] repeated = [.. counts.Where(each => check.Once && each.Value > 1).Select(each => each.Key)];
        string[] reordered = check.InOrder ? FindReordered(results) : [];

        _findings.AddRange(obstacles.Concat(FindFaultProblems(record.Rules)).Select(text => new DeliveryFinding(TerminalText.Escape(text), [])));
        if (messages.Count == 0)
        {
            _findings.Add(new DeliveryFinding($"The test proved nothing: {check.Topic} has no message since the faults were last cleared.", []));
        }

        if (check is { Group: not null, Results: null } && (check.Once || check.InOrder))
        {
            _findings.Add(new DeliveryFinding($"The test proved nothing about {check.Group}: specify its results, or omit the group to check only the producer.", []));
        }
        else if (check is { InOrder: true, Results: null, Expected: null })
        {
            _findings.Add(new DeliveryFinding("The test proved nothing about the order: it has neither results nor expected names.", []));
        }

        if (check.Expected is null && History.CountWithoutPositions() is var acknowledged && acknowledged > all.Length)
        {
            _findings.Add(new DeliveryFinding(
                $"{acknowledged} messages were acknowledged, some with acks=leader, but only {all.Length} are stored. Specify the expected names to find them.", []));
        }

        Explain(unknown, _ => "is a result, but no message has that name. Check that results and messages are named alike");
        Explain(lost, ExplainLoss);
        Explain(repeated, name => $"has {counts[name]} results: {ExplainRepeat(name)}");
        Explain(reordered, _ => "has its result after that of a later message with the same key and partition");
        _findings.AddRange(History.FindMissing().Take(FindingsPerKindMax).Select(position => new DeliveryFinding(
            $"{position} was acknowledged, but is no longer stored. Retention, compaction or a deletion has removed it.", [])));

        string summary = $"{check.Topic}: {sent.Length} sent, {named.Length} stored, {results.Length} results. Lost: {List(lost)}."
            + (check.Once ? $" Repeated: {List(repeated)}." : "") + (check.InOrder ? $" Reordered: {List(reordered)}." : "");
        Verdict = new DeliveryVerdict(summary, lost, repeated, reordered, [.. _findings]);
    }

    public DeliveryVerdict Verdict { get; }

    public DeliveryHistory History { get; }

    /// <summary>The messages of the findings.</summary>
    public List<Message> Suspects { get; } = [];

    private static string List(string[] names) => FaultNames.List(names.Select(DeliveryHistory.Shorten));

    private static IEnumerable<string> FindFaultProblems(FaultRule[] rules)
    {
        // A seed plans more faults than a test has messages, so one of them is enough.
        foreach (FaultRule[] planned in rules.GroupBy(rule => rule.Fault.Seed ?? rule.Id, (_, same) => same.ToArray()))
        {
            if (planned.All(rule => rule.Hit is null))
            {
                yield return $"The test proved nothing: {planned.MinBy(rule => rule.Fault.At)!.Fault} never fired.";
            }
        }

        foreach (FaultRule rule in rules.Where(rule => rule.Hit is not null))
        {
            if (rule.Error is not null)
            {
                yield return $"{rule.Fault} failed: {rule.Error}";
            }
            else if (rule.Fault.Hold && rule.ReleasedUs is null && !rule.IsHeld(FaultControl.NowUs))
            {
                yield return $"The test proved nothing: no code released {rule.Fault} in time.";
            }
        }
    }

    private void Explain(string[] names, Func<string, string> explain)
    {
        foreach (string name in names.Take(FindingsPerKindMax))
        {
            Message[] copies = [.. _stored[name].Take(FindingsPerKindMax)];
            Suspects.AddRange(copies);
            _findings.Add(new DeliveryFinding($"\"{DeliveryHistory.Shorten(name)}\" {explain(name)}.", History.Trace(copies)));
        }
    }

    private string ExplainLoss(string name)
    {
        if (!_stored.Contains(name))
        {
            return "was never stored: the producer gave up. Send a message again until it is acknowledged";
        }

        return _stored[name].Take(FindingsPerKindMax).Any(message => History.Count(FaultEventKind.Committed, message) > 0)
            ? $"has no result, although {_check.Group} committed it. Commit a message only after its work is done"
            : "is stored, but has no result";
    }

    private string ExplainRepeat(string name)
    {
        if (_stored[name].Skip(1).Any())
        {
            return $"it is stored {_stored[name].Count()} times, because the producer sent it again as a new message. Retry with the same ID, so that the copy can be recognized";
        }

        return _stored[name].Any(message => History.Count(FaultEventKind.Delivered, message) > 1)
            ? "it is stored once, but was delivered again, and the consumer repeated its work. Make the consumer idempotent"
            : "it is stored once";
    }

    /// <summary>Only first results count, so that a repeat is not also a reordering. Copies in several partitions have no order.</summary>
    private string[] FindReordered(string[] results)
    {
        // Without results, the stored order is the subject of the check, and the order of sending is the reference.
        Dictionary<string, int>? sentAt = _check.Results is null
            ? (_check.Expected ?? []).Distinct().Index().ToDictionary(each => each.Item, each => each.Index)
            : null;
        var reordered = new List<string>();
        var highest = new Dictionary<(int Partition, string Key), long>();
        foreach (string name in results.Distinct().Where(name => _stored.Contains(name) && sentAt?.ContainsKey(name) != false))
        {
            Message first = _stored[name].First();
            if (_stored[name].Any(copy => copy.Partition != first.Partition))
            {
                continue;
            }

            (int, string) stream = (first.Partition, first.Key ?? Convert.ToHexString(first.KeyBytes.GetValueOrDefault().Span));
            long rank = sentAt?[name] ?? first.Offset;
            if (highest.GetValueOrDefault(stream, -1) > rank)
            {
                reordered.Add(name);
            }
            else
            {
                highest[stream] = rank;
            }
        }

        return [.. reordered];
    }
}
