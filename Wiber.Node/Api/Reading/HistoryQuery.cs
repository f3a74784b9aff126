using System.Globalization;
using System.Text.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// The <c>history</c> field of a response, and the parameter by which a reader returns it with its position. It is not a part of
/// the cursor, because released clients parse cursors. See <see cref="ClusterHistory"/>.
/// </summary>
internal static class HistoryQuery
{
    public const string Name = "history";

    public static void Write(Utf8JsonWriter json, ulong? history)
    {
        if (history is { } id)
        {
            json.WriteString("history"u8, id.ToString("x16", CultureInfo.InvariantCulture));
        }
    }

    /// <summary>Rejects a position of another history, unless it is in the backup that this cluster was restored from.</summary>
    /// <exception cref="ProblemException">The position is of another history, or this node cannot tell yet.</exception>
    public static async Task RequireAsync(
        HttpContext context, MessageBroker broker, ReadGate gate, string topic, TopicCursor? position)
    {
        if (Read(context.Request) is not { } history || position is null || history == broker.HistoryId)
        {
            return;
        }

        // This node may lag.
        await gate.ConfirmAsync(context.RequestAborted);
        if (broker.HistoryId is not { } current)
        {
            throw new ProblemException(Problem.NotReady(
                "the cluster cannot verify that the reader's position belongs to it (the \"history\" parameter) until it has "
                + "raised its cluster version; retry shortly"));
        }

        bool isParent = broker.History.RestoredTo > LogIndex.Zero && history == broker.History.ParentId;
        if (history != current && !(isParent && IsInBackup(broker, topic, position)))
        {
            throw new ProblemException(Problem.UnknownPosition(topic));
        }
    }

    private static ulong? Read(HttpRequest request) =>
        Query.Text(request, Name) is not { } text ? null
        : ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id
        : throw new ProblemException(Problem.InvalidArgument(
            "the parameter \"history\" must be the \"history\" field of an earlier response, such as 06a1f3c25e400000, "
            + $"not \"{text}\""));

    /// <summary>The offsets of another topic's cursor are never used, so they need no check.</summary>
    private static bool IsInBackup(MessageBroker broker, string topic, TopicCursor position)
    {
        TopicMetadata? known = broker.FindTopic(topic);
        return (position.TopicNumber is { } number && number != known?.Number)
            || (known is not null && known.Partitions.All(
                each => position[each.Partition] == 0
                    || position[each.Partition] <= broker.FindRestoredEnd(topic, each.Partition)));
    }
}
