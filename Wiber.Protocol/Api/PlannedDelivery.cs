using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api;

/// <summary>
/// Represents the destination and delivery time of a delayed message. The message waits in <see cref="WaitingTopic"/> with its
/// final key, payload and headers, followed by headers that store these properties (<see cref="PlannedDeliveryHeaders"/>). To
/// cancel the delivery, delete the message from that topic.
/// </summary>
internal sealed record PlannedDelivery
{
    /// <summary>The topic in which delayed messages wait. The cluster creates it automatically.</summary>
    public const string WaitingTopic = "wiber.delayed";

    /// <summary>The maximum delay, 366 days.</summary>
    public static readonly TimeSpan DelayMax = TimeSpan.FromDays(366);

    /// <summary>Gets the destination topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the delivery time, in cluster time.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>Gets the partition that the sender chose, or null to let the node choose.</summary>
    public int? Partition { get; init; }

    /// <summary>Gets the ID of the delivered message, or null if it keeps the ID that it has while waiting.</summary>
    public string? Id { get; init; }

    /// <summary>Reads the delivery headers of a message. Returns null if it is not a waiting message.</summary>
    public static PlannedDelivery? Find(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return Find(message.GetHeaders(), out _);
    }

    /// <summary>Reads the delivery from a list of headers. Returns null if the delivery headers are missing or invalid.</summary>
    /// <param name="headers">All headers of the message.</param>
    /// <param name="senderHeaders">When this method returns, the number of leading headers that belong to the sender.</param>
    public static PlannedDelivery? Find(IReadOnlyList<MessageHeader> headers, out int senderHeaders)
    {
        ArgumentNullException.ThrowIfNull(headers);
        senderHeaders = headers.Count - 1;
        while (senderHeaders >= 0 && headers[senderHeaders].Name != PlannedDeliveryHeaders.Topic)
        {
            senderHeaders--;
        }

        IReadOnlyDictionary<string, string> own =
            MessageHeader.ToTexts(senderHeaders < 0 ? [] : headers.Skip(senderHeaders));
        return TopicName.TryValidate(own.GetValueOrDefault(PlannedDeliveryHeaders.Topic, ""), out _)
            && InstantText.TryParse(own.GetValueOrDefault(PlannedDeliveryHeaders.Time), out DateTimeOffset time)
            ? new PlannedDelivery
            {
                Topic = own[PlannedDeliveryHeaders.Topic],
                Time = time,
                Partition = int.TryParse(
                    own.GetValueOrDefault(PlannedDeliveryHeaders.Partition), NumberStyles.None, CultureInfo.InvariantCulture, out int partition)
                    ? partition
                    : null,
                Id = own.GetValueOrDefault(PlannedDeliveryHeaders.Id),
            }
            : null;
    }

    /// <summary>Returns the delivery headers to append to the sender's headers.</summary>
    public IReadOnlyList<MessageHeader> ToHeaders()
    {
        var headers = new List<MessageHeader>
        {
            new(PlannedDeliveryHeaders.Topic, Topic),
            new(PlannedDeliveryHeaders.Time, TimestampConverter.ToText(Time)),
        };
        if (Partition is { } partition)
        {
            headers.Add(new MessageHeader(PlannedDeliveryHeaders.Partition, partition.ToString(CultureInfo.InvariantCulture)));
        }

        if (Id is not null)
        {
            headers.Add(new MessageHeader(PlannedDeliveryHeaders.Id, Id));
        }

        return headers;
    }
}

/// <summary>Defines the names of the headers that a delayed message has while it waits.</summary>
internal static class PlannedDeliveryHeaders
{
    /// <summary>The destination topic. This is the first delivery header.</summary>
    public const string Topic = "wiber-delayed-topic";

    /// <summary>The delivery time.</summary>
    public const string Time = "wiber-delayed-until";

    /// <summary>The partition, if the sender chose one.</summary>
    public const string Partition = "wiber-delayed-partition";

    /// <summary>The ID of the delivered message, if it differs from the ID while waiting.</summary>
    public const string Id = "wiber-delayed-id";

    /// <summary>The maximum number of delivery headers. The sender's header limit is reduced by this number.</summary>
    public const int CountMax = 4;
}
