using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// Decides the <see cref="TopicRead.SkipsCopy"/> of a request. A group's members fetch like any other reader, and a member that
/// misses a copy loses the retry, so a request that could be a member's receives it unless it opts out.
/// </summary>
internal static class SentBackRule
{
    /// <summary>For a reader that is not a member of a group.</summary>
    public static Func<SentBackCopy, bool> SkipAll { get; } = static _ => true;

    public static Func<SentBackCopy, bool>? Choose(HttpRequest request, MessageBroker broker)
    {
        // It is a parameter of the media type, because older nodes reject an unknown query parameter.
        string accept = request.Headers.Accept.ToString();
        bool Accepts(string parameter) => accept.Contains(parameter, StringComparison.OrdinalIgnoreCase);

        IQueryCollection query = request.Query;
        if (Accepts("sent-back=true") || query.ContainsKey("id"))
        {
            return null;
        }

        if (Accepts("sent-back=false") || query["order"] == "timestamp")
        {
            return SkipAll;
        }

        // Since release 0.2.0, consumers and mirrors name a partition, request the stored format, and evaluate the mark themselves.
        if (query.ContainsKey("partition") && Accepts(StoredMessageFrame.MediaType) && !Accepts("sent-back=auto"))
        {
            return null;
        }

        bool hasPosition = query.ContainsKey("partition") || query.ContainsKey("offset") || query.ContainsKey("cursor");
        return query.ContainsKey("last") ? SkipAll : SkipUnlessPending(broker.Groups, requiresMembers: !hasPosition);
    }

    /// <summary>Ignores the start offset, because a follower may not have applied the reset that a member starts from.</summary>
    private static Func<SentBackCopy, bool> SkipUnlessPending(ConsumerGroups groups, bool requiresMembers) =>
        copy => !groups.IsPending(copy.Group, new TopicPartition(copy.Topic, copy.Partition), copy.Offset, requiresMembers);
}
