using System.Text;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Broker;

/// <summary>
/// Goal: messages of programs of Kafka come back as they were, and old readers can read what is text of them.
/// Method: keys, payloads and header values of any bytes and null, written, read, and copied as text.
/// </summary>
public sealed class WideMessageTests
{
    private static readonly byte[] AnyBytes = [0, 1, 0xff, 0x80];

    private readonly MessageBatchWriter _writer = new();

    [Fact]
    public void Any_bytes_and_null_come_back()
    {
        _writer.Begin("t");
        Add(new MessageContent
        {
            TakesBytes = true,
            Key = AnyBytes,
            ClientTimestampUs = 5,
            Headers = [MessageHeader.OfBytes("a", AnyBytes), MessageHeader.OfBytes("a", null), MessageHeader.OfBytes("b", Array.Empty<byte>())],
        });
        Add(new MessageContent { TakesBytes = true, Key = Array.Empty<byte>(), Payload = AnyBytes });

        MessageBatchReader batch = Open(_writer.Body.Span);
        Assert.Equal(2, batch.Version);
        Assert.True(batch.MoveNext());
        MessageView message = batch.Current;
        Assert.True(message.IsWide && message.IsPayloadNull && message.Payload.IsEmpty);
        Assert.Equal(AnyBytes, message.Key.ToArray());
        Assert.Equal(5, message.ClientTimestampUs);
        Assert.Equal("a=0001FF80 a=null b=", Show(message.Headers));
        Assert.True(batch.MoveNext());
        Assert.False(batch.Current.IsWide);
        Assert.True(batch.Current.Has(MessageFields.Key) && batch.Current.Key.IsEmpty);
        Assert.False(batch.MoveNext());
        Assert.Equal(MessageBatchError.None, batch.Error);
        Assert.True(MessageBatchValidator.TryValidate(_writer.Body.Span, out MessageBatchProblem problem), problem.ToString());
    }

    [Fact]
    public void What_is_text_needs_no_second_version()
    {
        _writer.Begin("t");
        Add(new MessageContent
        {
            TakesBytes = true, Key = "k"u8, Payload = "p"u8, Headers = [MessageHeader.OfBytes("a", Encoding.UTF8.GetBytes("b"))],
        });

        Assert.Equal(1, Open(_writer.Body.Span).Version);
    }

    [Fact]
    public void Who_did_not_ask_for_bytes_is_refused_them()
    {
        _writer.Begin("t");

        Assert.False(_writer.TryAdd(new MessageContent { Key = AnyBytes, Payload = "x" }, out MessageBatchError error));
        Assert.Equal(MessageBatchError.ControlCharacter, error);
        Assert.False(_writer.TryAdd(
            new MessageContent { Payload = "x", Headers = [MessageHeader.OfBytes("a", null)] }, out error));
        Assert.Equal(MessageBatchError.NullValue, error);
    }

    [Fact]
    public void A_producer_can_number_its_messages()
    {
        var numbers = new RecordNumbers(long.MaxValue - 3, -1, int.MaxValue);
        _writer.Begin("t", 7, numbers);
        Add(new MessageContent { Payload = "x" });

        MessageBatchReader batch = Open(_writer.Body.Span);
        Assert.Equal(numbers, batch.Numbers);
        Assert.Equal((2, 7, 0), (batch.Version, batch.Partition, batch.ChosenOutOf));
        numbers = new RecordNumbers(1, 2, 3) { TopicMark = ushort.MaxValue, SettledFrom = 4 };
        _writer.Begin("t", 7, numbers);
        Add(new MessageContent { Payload = "x" });
        batch = Open(_writer.Body.Span);
        Assert.Equal(numbers, batch.Numbers);
        Assert.True(batch.MoveNext());
        Assert.Equal("x"u8, batch.Current.Payload);
        _writer.Begin("t", 7, 1, 2);
        Add(new MessageContent { Payload = "x" });
        Assert.Null(Open(_writer.Body.Span).Numbers);
    }

    [Fact]
    public void A_wide_message_in_a_batch_of_the_first_version_is_damage()
    {
        _writer.Begin("t");
        Add(new MessageContent { TakesBytes = true, Key = AnyBytes, Payload = "x" });
        byte[] body = _writer.Body.ToArray();
        body[0] = 1;

        Assert.False(MessageBatchValidator.TryValidate(body, out MessageBatchProblem problem));
        Assert.Equal(MessageBatchError.WideMessage, problem.Error);
    }

    private static MessageBatchReader Open(ReadOnlySpan<byte> body)
    {
        Assert.True(MessageBatchReader.TryOpen(body, out MessageBatchReader batch, out MessageBatchError error), error.ToString());
        return batch;
    }

    private static string Show(MessageHeaderReader headers)
    {
        var shown = new List<string>();
        while (headers.MoveNext())
        {
            shown.Add($"{Encoding.UTF8.GetString(headers.Name)}={(headers.IsNull ? "null" : Convert.ToHexString(headers.Value))}");
        }

        return string.Join(' ', shown);
    }

    private void Add(in MessageContent message) =>
        Assert.True(_writer.TryAdd(message, out MessageBatchError error), error.ToString());
}
