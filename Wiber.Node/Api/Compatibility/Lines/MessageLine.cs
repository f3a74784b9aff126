using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Compatibility.Lines;

/// <summary>
/// A message as a line: <c>MSG|HISTORY topic id offset ts corrected_ts logical clock_type message</c>. Times are seconds since
/// 1970: the sender's clock, or the leader's if it gave none, and the same corrected by what it said of its clock; logical is the
/// hybrid logical time, which grows from message to message. Whatever a message holds, it stays one line.
/// </summary>
internal static class MessageLine
{
    private const double UsPerSecond = 1_000_000;

    /// <param name="target">Where to write it.</param>
    /// <param name="kind">The first word.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="stored">The message.</param>
    public static void Write(IBufferWriter<byte> target, string kind, string topic, StoredMessage stored)
    {
        MessageView message = stored.Open();
        Span<byte> scratch = stackalloc byte[MessageId.BytesMax];
        string id = Encoding.UTF8.GetString(stored.Id(message, scratch)).Replace(" ", "\\x20", StringComparison.Ordinal);
        double correctedTs = CorrectedTime.Of(stored, message).TimestampUs / UsPerSecond;
        double ts = (message.ClientTimestampUs ?? stored.TimestampUs) / UsPerSecond;
        string head = string.Create(
            CultureInfo.InvariantCulture,
            $"{kind} {topic} {id} {stored.Offset} {ts:F6} {correctedTs:F6} {stored.HybridTime} hlc ");
        Encoding.UTF8.GetBytes(head, target);
        WritePayload(target, message.Payload);
        target.Write("\n"u8);
    }

    private static void WritePayload(IBufferWriter<byte> target, ReadOnlySpan<byte> payload)
    {
        if (!Utf8.IsValid(payload))
        {
            Encoding.UTF8.GetBytes("base64:" + Convert.ToBase64String(payload), target);
            return;
        }

        while (payload.IndexOfAny((byte)'\n', (byte)'\r') is >= 0 and int end)
        {
            target.Write(payload[..end]);
            target.Write(payload[end] == '\n' ? "\\n"u8 : "\\r"u8);
            payload = payload[(end + 1)..];
        }

        target.Write(payload);
    }
}

/// <summary>
/// The last messages of a topic, page by page, oldest first. Pages are found from the newest backwards; only where each ends is
/// kept, and it is read again when its turn comes, so that one page at a time is in memory, however many messages there are.
/// </summary>
internal sealed class HistoryPages
{
    private readonly MessageBroker _broker;
    private readonly string _topic;
    private readonly Stack<Page> _pages = [];
    private TopicReadResult? _oldest;

    /// <param name="broker">Where the messages are.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="count">How many are wanted.</param>
    /// <param name="ended">Ends the search.</param>
    public HistoryPages(MessageBroker broker, string topic, int count, CancellationToken ended)
    {
        _broker = broker;
        _topic = topic;
        long bytes = 0;
        LogPlace? before = LogPlace.End;
        int wanted = Math.Min(count, LineLimits.HistoryMessagesMax);
        while (before is { } place && Count < wanted && bytes < LineLimits.HistoryBytesMax
            && _pages.Count < LineLimits.HistoryPagesMax)
        {
            ended.ThrowIfCancellationRequested();
            var page = new Page(place, wanted - Count);
            _oldest = Read(page);
            _pages.Push(page);
            Count += _oldest.Messages.Count;
            bytes += _oldest.Messages.Sum(message => (long)message.Bytes);
            before = _oldest.Before;
        }

        IsCut = Count < count && before is not null;
    }

    /// <summary>How many messages were found.</summary>
    public int Count { get; private set; }

    /// <summary>They are fewer than were wanted, and there are or may be more.</summary>
    public bool IsCut { get; }

    /// <summary>The next page, of newer messages than the one before; nothing behind the last one.</summary>
    public IReadOnlyList<StoredMessage>? Take()
    {
        if (!_pages.TryPop(out Page page))
        {
            return null;
        }

        TopicReadResult result = _oldest ?? Read(page);
        _oldest = null;
        return result.Messages;
    }

    private TopicReadResult Read(Page page) => _broker.ReadLast(
        new TopicRead
        {
            Topic = _topic,
            SkipsCopy = SentBackRule.SkipAll,
            MessagesMax = page.MessagesMax,
            BytesMax = LineLimits.HistoryPageBytesMax,
        },
        page.Before);

    private readonly record struct Page(LogPlace Before, int MessagesMax);
}

/// <summary>Stores what came by <c>PUB</c>.</summary>
internal sealed class LinePublisher(RelayPublisher relay)
{
    /// <summary>Stores a message on the disks of a majority and gives the line that answers.</summary>
    /// <exception cref="ProblemException">It was not stored, or that is not known.</exception>
    public async Task<string> PublishAsync(LineCommand.Publish command, SessionAccess sender, CancellationToken cancellationToken)
    {
        string id = command.Id ?? MakeId();
        OutgoingMessage message = OutgoingMessage.Text(command.Message) with { Id = id };
        RelayOutcome outcome = await relay.PublishAsync(command.Topic, message, sender, cancellationToken);
        return outcome.IsDuplicate ? $"OK duplicate {id}" : outcome.IsForwarded ? $"OK REDIRECTED {id}" : $"OK published {id}";
    }

    private static string MakeId() => string.Create(
        CultureInfo.InvariantCulture,
        $"msg_{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}_{RandomNumberGenerator.GetHexString(8, lowercase: true)}");
}
