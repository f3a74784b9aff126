using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Text;

namespace Wiber.Node.Background.Writes;

/// <summary>
/// Keeps other payloads from taking the id of a delayed message. The state machine cannot do that, because a topic learns the id only
/// at the delivery.
/// </summary>
internal sealed class DelayedIdRules(MessageBroker broker, DelayedWork delayed)
{
    private const string WaitingTopic = PlannedDelivery.WaitingTopic;

    /// <summary>The offset that the next delayed message gets, or an earlier one.</summary>
    public long NextOffset => delayed.End.Offset;

    public static WriteRejection Reject(string id) => new(
        WiberErrorCodes.IdConflict,
        $"the ID \"{TerminalText.Escape(id)}\" belongs to a delayed message with another payload, so nothing was stored; "
        + "use a new ID, or cancel the delayed message");

    /// <summary>Whether a part has ids, and delayed messages can wait for its topic. The ids in a shared topic get their namespace later.</summary>
    public bool MayConflict(in WritePart part) => !part.IsDelayed && broker.FindBounds(WaitingTopic, 0) is not null
        && !SharedTopicNames.Contains(part.Topic.Name) && part.Batch.HasIds() && delayed.MayHaveMessages(part.Topic.Name);

    /// <summary>Lists the messages of a part whose ids belong to delayed messages with other payloads.</summary>
    public (int Position, DelayedId Original)[] FindConflicts(in WritePart part)
    {
        if (!MayConflict(part))
        {
            return [];
        }

        string topic = part.Topic.Name;
        string?[] ids = new string?[part.Batch.Open().Count];
        for (MessageBatchReader batch = part.Batch.Open(); batch.MoveNext();)
        {
            ids[batch.Position] = batch.Current.Id.IsEmpty ? null : Encoding.UTF8.GetString(batch.Current.Id);
        }

        // If the topic has the id already, its message is the original.
        Dictionary<string, long> waiting = delayed.FindMessages(topic, ids.OfType<string>().ToHashSet(), firstSent: true)
            .Where(each => broker.FindTakenId(topic, each.Id) is null)
            .ToDictionary();
        (int, long)? FindOriginal(string? id) => id is not null && waiting.TryGetValue(id, out long offset) ? (0, offset) : null;
        var originals = new Originals(broker);
        originals.LoadDelayed(WaitingTopic, part.Batch.Open(), 0, ids, [.. ids.Select(FindOriginal)]);
        return
        [
            .. from position in Enumerable.Range(0, ids.Length)
               where originals.PayloadDiffers(0, position)
               let original = broker.FindMessage(WaitingTopic, 0, waiting[ids[position]!])
               let due = original is null ? null : delayed.FindDelivery(original.Value, topic)?.Time
               select (position, new DelayedId(ids[position]!, due ?? DateTimeOffset.UnixEpoch)),
        ];
    }

    /// <summary>
    /// Adds the deletions of the new delayed messages whose original, waiting or delivered, has another payload. The log orders
    /// concurrent requests, so this comparison follows the append.
    /// </summary>
    public void PlanDeletions(string topic, WriteResult result, int part, ISet<DeleteMessage> deletions)
    {
        ApplyOutcome stored = result.Outcomes[part];
        string[] ids = result.ListIds(part);
        Dictionary<string, long> first = delayed.FindMessages(topic, ids.ToHashSet(), firstSent: true).ToDictionary();
        (int, long)? FindEarlier(string id, int position) =>
            first.TryGetValue(id, out long offset) && offset < stored[position].Offset ? (0, offset) : null;
        result.Originals.LoadDelayed(WaitingTopic, stored.OpenBatch(), part, ids, [.. ids.Select(FindEarlier)]);

        // The topic comes second, because an original can be delivered in between.
        result.Originals.LoadDelayed(topic, stored.OpenBatch(), part, ids, [.. ids.Select(id => broker.FindTakenId(topic, id))]);
        if (broker.FindDestination(WaitingTopic) is { } waiting)
        {
            deletions.UnionWith(Enumerable.Range(0, ids.Length).Where(position => result.Originals.PayloadDiffers(part, position))
                .Select(position => new DeleteMessage(waiting.Number, 0, stored[position].Offset)));
        }
    }
}

/// <summary>The id of a delayed message, and when that message is due.</summary>
internal readonly record struct DelayedId(string Id, DateTimeOffset Due);
