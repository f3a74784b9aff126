using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// Decides the <see cref="TopicRead.SkipsCopy"/> of a request. A group's members fetch like any other reader, and a member that
/// misses a copy loses the retry, so a request that could be a member's receives it unless it opts out.
/// </summary>
internal static class SentBackRule
{
    /// <summary>For a reader that is not a member of a group.</summary>
    public static Func<SentBackCopy, bool> SkipAll { get; } = static _ => true;

    /// <param name="request">The request.</param>
    /// <param name="broker">Provides the committed offsets.</param>
    /// <param name="start">The start of a fetch; null for a stream, whose reader commits while the request lasts.</param>
    public static Func<SentBackCopy, bool>? Choose(HttpRequest request, MessageBroker broker, StartOffset? start)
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

        // The consumers and mirrors of every release name a partition, request the stored format, and evaluate the mark themselves.
        if (query.ContainsKey("partition") && Accepts(StoredMessageFrame.MediaType) && !Accepts("sent-back=auto"))
        {
            return null;
        }

        bool mayBeMember = (query.ContainsKey("partition") || query.ContainsKey("offset")) && !query.ContainsKey("last");
        return mayBeMember ? SkipUnlessMember(broker.Groups, start) : SkipAll;
    }

    private static Func<SentBackCopy, bool> SkipUnlessMember(ConsumerGroups groups, StartOffset? start) => copy =>
    {
        long position = start switch
        {
            { Kind: StartKind.Offset, Value: var offset } => offset,
            { Cursor: { } cursor } => cursor[copy.Partition],
            { Kind: StartKind.Earliest } => 0,
            _ => copy.Offset,
        };
        return !groups.MayFetchFrom(copy.Group, new TopicPartition(copy.Topic, copy.Partition), position);
    };
}
