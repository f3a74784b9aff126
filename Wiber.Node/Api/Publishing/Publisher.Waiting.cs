using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.StateMachine;
using Problem = Wiber.Node.Api.Problems.Problem;

namespace Wiber.Node.Api.Publishing;

// A topic does not know the id of a delayed message until its delivery, so the leader keeps other payloads from taking that id.
internal sealed partial class Publisher
{
    private bool HasWaitingTopic => broker.FindBounds(PlannedDelivery.WaitingTopic, 0) is not null;

    private DelayedWork Waiting => new(broker, delays.Tally);

    /// <summary>Whether a batch has an id, and delayed messages can wait for its topic.</summary>
    public bool MayHaveWaitingIds(string topic, ReadOnlySpan<byte> body) =>
        HasWaitingTopic && !SharedTopics.Contains(topic) && HasIds(body, out _) && Waiting.MayHaveMessages(topic);

    /// <summary>If a request has conflicts, returns an empty batch to read it into again. See <see cref="RoutedBatch.Diverted"/>.</summary>
    public RoutedBatch? DivertWaitingConflicts(RoutedBatch batch)
    {
        Dictionary<int, string>? diverted = null;
        for (int part = 0; part < batch.Parts.Count; part++)
        {
            string?[] conflicts = FindWaitingConflicts(batch.Topic, batch.Parts[part].Body.Span);
            for (int i = 0; conflicts.Length > 0 && i < batch.Count; i++)
            {
                if (batch.Places[i].Part == part && conflicts[batch.Places[i].Position] is { } id)
                {
                    (diverted ??= [])[i] = id;
                }
            }
        }

        RoutedBatch? again = diverted is null ? null : batch.CreateEmpty(parent: null);
        again?.Diverted = diverted;
        return again;
    }

    /// <summary>Checks a batch that is stored whole or not at all. A mirror copies what its source has.</summary>
    /// <exception cref="ProblemException">An id belongs to a delayed message with another payload.</exception>
    public void RequireNoWaitingConflict(BatchTarget target)
    {
        if (HasWaitingTopic && !target.IsMirrored)
        {
            RequireNoWaitingConflict(target.Topic, target.Batch.Body);
        }
    }

    private static bool HasIds(ReadOnlySpan<byte> body, out MessageBatchReader batch)
    {
        bool isOpen = MessageBatchReader.TryOpen(body, out batch, out _);
        for (MessageBatchReader each = batch; isOpen && each.MoveNext();)
        {
            if (!each.Current.Id.IsEmpty)
            {
                return true;
            }
        }

        return false;
    }

    private void RequireNoWaitingConflict(string topic, ReadOnlySpan<byte> body)
    {
        if (Array.Find(FindWaitingConflicts(topic, body), id => id is not null) is { } conflict)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.IdConflict,
                $"the ID \"{TerminalText.Escape(conflict)}\" belongs to a delayed message with another payload, so nothing was stored; "
                + "use a new ID, or cancel the delayed message"));
        }
    }

    /// <summary>Returns the id at each position that has a conflict, and null at the others. It can be empty if there is none.</summary>
    private string?[] FindWaitingConflicts(string topic, ReadOnlySpan<byte> body)
    {
        if (!MayHaveWaitingIds(topic, body) || !MessageBatchReader.TryOpen(body, out MessageBatchReader batch, out _))
        {
            return [];
        }

        string?[] ids = new string?[batch.Count];
        for (MessageBatchReader each = batch; each.MoveNext();)
        {
            ids[each.Position] = each.Current.Id.IsEmpty ? null : Encoding.UTF8.GetString(each.Current.Id);
        }

        // If the topic has the id already, its message is the original.
        Dictionary<string, long> first = Waiting.FindMessages(topic, ids.OfType<string>().ToHashSet(), firstSent: true)
            .Where(each => broker.FindTakenId(topic, each.Id) is null)
            .ToDictionary();
        (int, long)? FindOriginal(string? id) => id is not null && first.TryGetValue(id, out long offset) ? (0, offset) : null;
        var originals = new Originals(broker);
        originals.LoadDelayed(PlannedDelivery.WaitingTopic, batch, 0, ids, [.. ids.Select(FindOriginal)]);
        return first.Count == 0 ? [] : [.. ids.Select((id, position) => originals.PayloadDiffers(0, position) ? id : null)];
    }
}
