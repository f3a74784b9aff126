using Wiber.Client.Faults;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>Applies the faults at deliveries to fetches and leases.</summary>
internal sealed class DeliveryInterceptor(FaultTable table, FaultPoints points, MessageBroker broker)
{
    public bool IsArmed => points.IsArmed;

    /// <summary>A lease cannot be split after it is committed, so until such a fault has fired, a lease has only one job.</summary>
    public bool AwaitsDelivery(string group) =>
        table.Record.Rules.Any(rule => rule.Fault is { On: FaultPoint.Delivery } fault && fault.Group == group && rule.IsWaiting(table.NowUs));

    /// <summary>Waits until a response may be sent, and returns how many of its messages it may contain.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The reader's group.</param>
    /// <param name="messages">The messages of the response.</param>
    /// <param name="maySplit">Whether the response can end early. The message of a fault then has a response to itself.</param>
    /// <param name="aborted">Canceled if the reader is gone.</param>
    public async Task<int> PassAsync(
        string topic, string group, IReadOnlyList<(int Partition, long Offset)> messages, bool maySplit, CancellationToken aborted)
    {
        if (messages.Count == 0 || !table.Watches(topic))
        {
            return messages.Count;
        }

        using FaultPoints.Turn turn = await points.EnterAsync(FaultPoint.Delivery, topic, group);
        aborted.ThrowIfCancellationRequested();
        (FaultRule Rule, int Index)[] reached =
        [
            .. table.FindWaiting(FaultPoint.Delivery, topic, group)
                .Select(rule => (Rule: rule, Index: table.FindDelivery(rule, messages))).Where(each => each.Index >= 0),
        ];
        int count = maySplit && reached.Length > 0 ? Math.Max(1, reached.Min(each => each.Index)) : messages.Count;
        foreach ((FaultRule rule, int index) in reached.Where(each => each.Index < count))
        {
            points.Fire(rule, messages[index]);
        }

        await points.HoldAsync(FaultPoint.Delivery, topic, group);
        aborted.ThrowIfCancellationRequested();

        // Consecutive offsets share their distance from the index.
        foreach (var run in messages.Take(count).Index().GroupBy(each => (each.Item.Partition, each.Item.Offset - each.Index), each => each.Item))
        {
            table.Note(new FaultEvent(FaultEventKind.Delivered, topic, run.Key.Partition, run.First().Offset, run.Count()) { Group = group });
        }

        return count;
    }

    /// <summary>A Kafka fetch names no group, so it counts for the groups of faults that have a member with its client id and host.</summary>
    public IEnumerable<string> FindGroups(string topic, string clientId, string host) => table.Record.Rules
        .Where(rule => rule.Fault.Topic == topic)
        .Select(rule => rule.Fault.Group)
        .OfType<string>()
        .Distinct()
        .Where(group => broker.Groups.DescribeGroup(group)?.Members.Any(each => each.Member.Client == $"{clientId} ({host})") == true);
}
