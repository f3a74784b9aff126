using System.Globalization;
using Wiber.Client.Faults;
using Wiber.Protocol.Faults;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Faults;

/// <summary>Describes the recorded faults and events of one topic, with the names that a check gives its messages.</summary>
internal sealed class DeliveryHistory
{
    private const int NameCharsMax = 60;
    private const int StepsMax = 12;

    private readonly string _topic;
    private readonly FaultRule[] _fired;
    private readonly FaultEvent[] _events;
    private readonly Dictionary<(int Partition, long Offset), (Message Message, string Name)> _named;

    public DeliveryHistory(DeliveryCheck check, FaultRecord record, IEnumerable<(Message Message, string Name)> named)
    {
        _topic = check.Topic;
        _named = named.ToDictionary(each => (each.Message.Partition, each.Message.Offset));
        _fired = [.. record.Rules.Where(rule => rule.Hit is not null)];
        _events = [.. record.Events.Where(each => each.Topic == _topic && (each.Group is null || each.Group == (check.Group ?? each.Group)))];
        StartUs = _events.Select(each => each.TimeUs).Concat(_fired.Select(rule => rule.Hit!.TimeUs)).DefaultIfEmpty(FaultControl.NowUs).Min();
    }

    /// <summary>The time of the first step.</summary>
    public long StartUs { get; }

    public static string Shorten(string name) => TerminalText.Escape(name.Length > NameCharsMax ? $"{name[..NameCharsMax]}…" : name);

    public string FormatTime(long timeUs) => string.Create(CultureInfo.InvariantCulture, $"{(timeUs - StartUs) / 1e6:0.000} s");

    public int Count(FaultEventKind kind, Message message) =>
        _events.Count(each => each.Kind == kind && each.Covers(message.Partition, message.Offset));

    /// <summary>The number of acknowledged messages, or 0 if each of them has a recorded position.</summary>
    public long CountWithoutPositions() => _events.Any(each => each.Kind == FaultEventKind.Accepted)
        ? _events.Where(each => each.Kind is FaultEventKind.Accepted or FaultEventKind.Acknowledged).Sum(each => each.Count)
        : 0;

    /// <summary>The positions that were acknowledged, but have no message.</summary>
    public IEnumerable<string> FindMissing() =>
        from each in _events
        where each.Kind == FaultEventKind.Acknowledged
        from offset in Enumerable.Sequence(each.Offset, each.Offset + each.Count - 1, 1L)
        where !_named.ContainsKey((each.Partition, offset))
        select $"{_topic}[{each.Partition}]@{offset}";

    /// <summary>Returns what happened to some messages, and the faults between the first and the last of these steps.</summary>
    public string[] Trace(Message[] messages)
    {
        TimelineStep[] own =
        [
            .. from message in messages
               from each in _events
               where each.Covers(message.Partition, message.Offset)
               select Describe(each with { Offset = message.Offset, Count = 1 }),
        ];
        IEnumerable<FaultRule> faults = _fired.Where(rule => IsAt(rule, messages)
            || (own.Any(step => step.TimeUs <= rule.Hit!.TimeUs) && own.Any(step => step.TimeUs >= rule.Hit!.TimeUs)));
        return
        [
            .. own.Concat(faults.SelectMany(Describe)).OrderBy(step => step.TimeUs).Take(StepsMax)
                .Select(step => $"{FormatTime(step.TimeUs)}  {step.Text}"),
        ];
    }

    /// <summary>Returns all steps, and marks those of the suspects.</summary>
    public IEnumerable<TimelineStep> ListSteps(List<Message> suspects) =>
    [
        .. _events.Select(each => Describe(each) with { IsSuspect = suspects.Exists(message => each.Covers(message.Partition, message.Offset)) }),
        .. _fired.SelectMany(Describe),
    ];

    private static bool IsAt(FaultRule rule, Message[] messages) =>
        messages.Any(message => rule.Hit!.Partition == message.Partition && rule.Hit.Offset == message.Offset);

    private static IEnumerable<TimelineStep> Describe(FaultRule rule)
    {
        string fault = TerminalText.Escape(rule.Fault.ToString());
        string hold = rule.Fault.Hold ? "; the test's code runs" : "";
        yield return new TimelineStep(rule.Hit!.TimeUs, TimelineLane.Faults, $"fault: {fault}{hold}") { Label = rule.Fault.Kind.ToString() };
        if ((rule.Fault.IsLasting ? rule.EndUs : rule.ReleasedUs) is { } end && end <= FaultControl.NowUs)
        {
            yield return new TimelineStep(end, TimelineLane.Faults, $"end of {fault}");
        }
    }

    private TimelineStep Describe(FaultEvent each)
    {
        long last = each.Offset + each.Count - 1;
        string name = NameOf(each.Partition, each.Offset) + (each.Count > 1 ? $" to {NameOf(each.Partition, last)}" : "");
        Message? first = _named.GetValueOrDefault((each.Partition, each.Offset)).Message;
        string? id = each.Count == 1 && first is not null && (first.IdIsExplicit || !DefaultMessageId.IsMatch(first.Id)) ? first.Id : null;
        string stored = $"{name} stored at {_topic}[{each.Partition}]@{each.Offset}{(id is null ? "" : $" with ID {Shorten(id)}")}";
        string group = TerminalText.Escape(each.Group ?? "");
        (TimelineLane lane, string text) = each.Kind switch
        {
            FaultEventKind.Acknowledged => (TimelineLane.Stored, stored),
            FaultEventKind.Accepted => (TimelineLane.Stored, $"{each.Count} acknowledged with acks=leader"),
            FaultEventKind.Withheld => (TimelineLane.Stored, $"{stored}; acknowledgement withheld"),
            FaultEventKind.Staged => (TimelineLane.Stored, $"{stored}, in a transaction"),
            FaultEventKind.Duplicate => (TimelineLane.Stored, $"{name} sent again, and recognized as a duplicate"),
            FaultEventKind.Delivered => (TimelineLane.Delivered, $"{name} delivered to {group}"),
            FaultEventKind.Committed => (TimelineLane.Committed, $"{name} committed by {group}"),
            _ => (TimelineLane.Committed, $"commit of {name} rejected, because the member's session has ended"),
        };
        return new TimelineStep(each.TimeUs, lane, text) { Label = each.Partition < 0 ? null : name };
    }

    private string NameOf(int partition, long offset) =>
        _named.TryGetValue((partition, offset), out (Message Message, string Name) found) ? $"\"{Shorten(found.Name)}\"" : $"@{offset}";
}

/// <summary>One row of a timeline.</summary>
internal sealed record TimelineStep(long TimeUs, TimelineLane Lane, string Text)
{
    /// <summary>A short name for the chart, or null.</summary>
    public string? Label { get; init; }

    public bool IsSuspect { get; init; }
}

internal enum TimelineLane
{
    Faults,
    Leaders,
    Stored,
    Delivered,
    Committed,
}
