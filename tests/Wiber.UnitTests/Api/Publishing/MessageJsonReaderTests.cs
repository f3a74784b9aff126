using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Writes;

namespace Wiber.UnitTests.Api.Publishing;

/// <summary>
/// Messages in JSON: what is taken, how it is encoded, and that each kind of bad input is named and refused as a whole.
/// </summary>
public sealed class MessageJsonReaderTests
{
    [Fact]
    public void A_message_keeps_all_its_fields()
    {
        RoutedBatch batch = NewBatch();
        bool isArray = Read(batch, """
            {"payload":"hé \"x\"","id":"a","key":"k","sender":"s","recipient":"r","contentType":"text/plain",
             "headers":{"h":"1","g":"2"},"timestamp":"2026-01-31T12:00:00.5+01:00"}
            """);

        Assert.False(isArray);
        Assert.True(MessageBatchReader.TryOpen(batch.Parts[0].Body.Span, out MessageBatchReader reader, out _));
        Assert.True(reader.MoveNext());
        MessageView message = reader.Current;
        Assert.Equal("hé \"x\"", Encoding.UTF8.GetString(message.Payload));
        Assert.Equal("a", Encoding.UTF8.GetString(message.Id));
        Assert.Equal("k", Encoding.UTF8.GetString(message.Key));
        Assert.Equal("s", Encoding.UTF8.GetString(message.Sender));
        Assert.Equal("r", Encoding.UTF8.GetString(message.Recipient));
        Assert.Equal("text/plain", Encoding.UTF8.GetString(message.ContentType));
        Assert.Equal(
            new DateTimeOffset(2026, 1, 31, 11, 0, 0, 500, TimeSpan.Zero).ToUnixTimeMilliseconds() * 1000,
            message.ClientTimestampUs);
        MessageHeaderReader headers = message.Headers;
        Assert.True(headers.MoveNext());
        Assert.Equal("h=1", Encoding.UTF8.GetString(headers.Name) + "=" + Encoding.UTF8.GetString(headers.Value));
    }

    [Theory]
    [InlineData("""{"payload":{"a":[1,2]}}""", """{"a":[1,2]}""", "application/json")]
    [InlineData("""{"payload":42}""", "42", "application/json")]
    [InlineData("""{"payload":"text","contentType":"application/json"}""", "\"text\"", "application/json")]
    [InlineData("""{"payload":null,"contentType":"application/vnd.x+json"}""", "null", "application/vnd.x+json")]
    [InlineData("""{"payload":"aGk=","encoding":"base64","contentType":"image/png"}""", "hi", "image/png")]
    [InlineData("""{"payload":""}""", "", "")]
    [InlineData("""{"payload":"\ud800","contentType":"application/json"}""", "\"\\ud800\"", "application/json")]
    [InlineData("""{"payload":"a\\b"}""", "a\\b", "")]
    public void A_payload_is_stored_as_what_it_is(string json, string payload, string contentType)
    {
        RoutedBatch batch = NewBatch();
        Read(batch, json);

        Assert.True(MessageBatchReader.TryOpen(batch.Parts[0].Body.Span, out MessageBatchReader reader, out _));
        Assert.True(reader.MoveNext());
        Assert.Equal(payload, Encoding.UTF8.GetString(reader.Current.Payload));
        Assert.Equal(contentType, Encoding.UTF8.GetString(reader.Current.ContentType));
    }

    [Theory]
    [InlineData("", "empty")]
    [InlineData("   ", "empty")]
    [InlineData("{", "not valid JSON")]
    [InlineData("nonsense", "not valid JSON")]
    [InlineData("null", "expected an object")]
    [InlineData("5", "a number")]
    [InlineData("\"text\"", "a string")]
    [InlineData("[[]]", "an array")]
    [InlineData("[{\"payload\":\"a\"},7]", "message 1")]
    [InlineData("{\"payload\":\"a\"} {\"payload\":\"b\"}", "not valid JSON")]
    [InlineData("{}", "payload is missing")]
    [InlineData("{\"payload\":null}", "payload is null")]
    [InlineData("{\"payload\":\"a\",\"payload\":\"b\"}", "twice")]
    [InlineData("{\"payload\":\"a\",\"playload\":\"b\"}", "unknown field \"playload\"")]
    [InlineData("{\"payload\":\"a\",\"id\":5}", "id must be a string")]
    [InlineData("{\"payload\":\"a\",\"id\":{}}", "id must be a string")]
    [InlineData("{\"payload\":\"a\",\"id\":\"\"}", "id is empty")]
    [InlineData("{\"payload\":\"a\",\"sender\":[\"x\"]}", "sender must be a string")]
    [InlineData("{\"payload\":\"a\",\"sender\":\"two\\nlines\"}", "control characters")]
    [InlineData("{\"payload\":\"a\",\"timestamp\":\"yesterday\"}", "RFC 3339")]
    [InlineData("{\"payload\":\"a\",\"timestamp\":12.5}", "timestamp must be a string")]
    [InlineData("{\"payload\":\"a\",\"headers\":[1]}", "headers must be an object")]
    [InlineData("{\"payload\":\"a\",\"headers\":{\"h\":1}}", "header \"h\"")]
    [InlineData("{\"payload\":\"a\",\"headers\":{\"h\":\"1\",\"h\":\"2\"}}", "header \"h\" is specified twice")]
    [InlineData("{\"payload\":\"a\",\"key\":\"k\",\"keyBase64\":\"AA==\"}", "key and keyBase64 cannot be used together")]
    [InlineData("{\"payload\":\"a\",\"keyBase64\":\"?\"}", "keyBase64 is not valid base64")]
    [InlineData("{\"payload\":\"a\",\"keyBase64\":1}", "keyBase64 must be a string")]
    [InlineData("{\"payload\":\"a\",\"headers\":{\"h\":\"1\"},\"headerList\":[]}", "headers and headerList do not match")]
    [InlineData("{\"payload\":\"a\",\"headerList\":{}}", "headerList must be an array")]
    [InlineData("{\"payload\":\"a\",\"headerList\":[1]}", "headerList: a header must be an object")]
    [InlineData("{\"payload\":\"a\",\"headerList\":[{\"value\":\"x\"}]}", "a header must have a \"name\"")]
    [InlineData("{\"payload\":\"a\",\"headerList\":[{\"name\":\"h\",\"valeu\":\"x\"}]}", "header \"h\" has neither \"value\" nor")]
    [InlineData(
        "{\"payload\":\"a\",\"headerList\":[{\"name\":\"h\",\"value\":\"x\",\"valueBase64\":\"\"}]}", "a header must have only one")]
    [InlineData("{\"payload\":\"a\",\"headerList\":[{\"name\":\"h\",\"valueBase64\":\"?\"}]}", "not valid base64")]
    [InlineData("{\"payload\":\"a\",\"headerList\":[{\"name\":\"\",\"value\":\"x\"}]}", "a header has no name")]
    [InlineData("{\"payload\":\"a\",\"payloadIsNull\":true}", "payload must be empty")]
    [InlineData("{\"payload\":\"\",\"payloadIsNull\":1}", "payloadIsNull must be true or false")]
    [InlineData("{\"payloadIsNull\":true,\"key\":\"two\\nlines\"}", "control characters")]
    [InlineData("{\"payload\":1,\"contentType\":\"application/json\",\"encoding\":\"base64\"}", "only to a string payload")]
    [InlineData("{\"payload\":\"a\",\"encoding\":\"rot13\"}", "base64")]
    [InlineData("{\"payload\":\"?\",\"encoding\":\"base64\"}", "not valid base64")]
    [InlineData("{\"payload\":1,\"contentType\":\"text/plain\"}", "must be a string")]
    [InlineData("{\"payload\":\"\\ud800\"}", "Unicode")]
    [InlineData("{\"payload\":\"a\",\"key\":\"\\udc00\"}", "Unicode")]
    [InlineData("{\"payload\":\"a\",\"delayMs\":-1}", "delayMs must be between 0")]
    [InlineData("{\"payload\":\"a\",\"delayMs\":31622400001}", "delayMs must be between 0 and 31622400000")]
    [InlineData("{\"payload\":\"a\",\"delayMs\":\"10M\"}", "delayMs must be a number of milliseconds")]
    [InlineData("{\"payload\":\"a\",\"delayMs\":\"366d1s\"}", "delayMs must be between 0 and 31622400000")]
    [InlineData("{\"payload\":\"a\",\"deliverAt\":\"tomorrow\"}", "deliverAt \"tomorrow\" is not an RFC 3339 time")]
    [InlineData("{\"payload\":\"a\",\"deliverAt\":\"1971-01-03T00:00:00Z\"}", "more than 366 days in the future")]
    [InlineData("{\"payload\":\"a\",\"delayMs\":1,\"deliverAt\":\"1970-01-02T00:00:00Z\"}", "specify one of them")]
    [InlineData("{\"payload\":\"a\",\"delayMs\":1,\"id\":\"\"}", "id is empty")]
    [InlineData("{\"payload\":NaN}", "not valid JSON")]
    public void Bad_input_is_named(string body, string expected)
    {
        ProblemException exception = Assert.Throws<ProblemException>(() => Read(NewBatch(), body));
        Assert.Equal(400, exception.Problem.Status);
        Assert.Equal(WiberErrorCodes.InvalidMessage, exception.Problem.Code);
        Assert.Contains(expected, exception.Problem.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Invalid_utf8_is_refused()
    {
        byte[] body = [.. "{\"payload\":\""u8, 0xff, .. "\"}"u8];
        ProblemException exception = Assert.Throws<ProblemException>(() => MessageJsonReader.ReadDocument(body, NewBatch()));
        Assert.Contains("UTF-8", exception.Problem.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_payload_over_the_limit_is_too_large()
    {
        string body = $$"""{"payload":"{{new string('x', MessageBatchLimits.PayloadBytesMax + 1)}}"}""";
        Assert.Equal(413, Assert.Throws<ProblemException>(() => Read(NewBatch(), body)).Problem.Status);
    }

    [Theory]
    [InlineData("key", MessageBatchLimits.WideKeyBytesMax, "the key is longer than 65536 bytes")]
    [InlineData("sender", MessageBatchLimits.SenderBytesMax, "the sender is longer than 256 bytes")]
    public void A_text_has_the_length_that_it_may_have(string field, int bytesMax, string expected)
    {
        string Body(int bytes) => $$"""{"payload":"a","{{field}}":"{{new string('x', bytes)}}"}""";

        Read(NewBatch(), Body(bytesMax));
        ProblemException exception = Assert.Throws<ProblemException>(() => Read(NewBatch(), Body(bytesMax + 1)));

        Assert.Equal($"message 0: {expected}", exception.Problem.Detail);
    }

    [Fact]
    public void Lines_are_read_one_message_each_and_a_bad_one_is_counted()
    {
        RoutedBatch batch = NewBatch();
        MessageJsonReader.ReadLines("{\"payload\":\"a\"}\r\n\n{\"payload\":\"b\"}\n"u8, batch);
        Assert.Equal(2, batch.Count);

        ProblemException exception = Assert.Throws<ProblemException>(
            () => MessageJsonReader.ReadLines("{\"payload\":\"a\"}\n{bad}\n"u8, NewBatch()));
        Assert.Contains("message 1", exception.Problem.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_body_in_UTF16_is_rejected_with_the_cause(bool hasMark)
    {
        byte[] body = Encoding.Unicode.GetBytes((hasMark ? "\ufeff" : "") + "{\"payload\":\"a\"}");

        ProblemException error = Assert.Throws<ProblemException>(() => MessageJsonReader.ReadDocument(body, NewBatch()));

        Assert.Contains("UTF-16", error.Problem.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_UTF8_byte_order_mark_is_ignored()
    {
        Encoding encoding = Encoding.UTF8;
        byte[] lines = [.. encoding.GetPreamble(), .. encoding.GetBytes("{\"payload\":\"é\"}\r\n\r\n{\"payload\":2}\r\n")];
        byte[] array = [.. encoding.GetPreamble(), .. encoding.GetBytes("\r\n[{\"payload\":\"é\"},\r\n {\"payload\":2}]\r\n")];
        (RoutedBatch asLines, RoutedBatch asArray, RoutedBatch asDocument) = (NewBatch(), NewBatch(), NewBatch());

        MessageJsonReader.ReadLines(lines, asLines);
        MessageJsonReader.ReadLines(array, asArray);
        Assert.True(MessageJsonReader.ReadDocument(array, asDocument));

        Assert.Equal((2, 2, 2), (asLines.Count, asArray.Count, asDocument.Count));
    }

    [Fact]
    public void No_mutation_of_a_body_is_anything_but_a_batch_or_a_problem()
    {
        var random = new Random(20_261_121);
        byte[] original = Encoding.UTF8.GetBytes(
            """[{"payload":"é","id":"a","headers":{"h":"1"}},{"payload":{"deep":[[[1]]]},"timestamp":"2026-01-31T12:00:00Z"}]""");
        for (int round = 0; round < SeededSearch.Scale(20_000); round++)
        {
            byte[] body = [.. original];
            for (int change = random.Next(1, 4); change > 0; change--)
            {
                body[random.Next(body.Length)] = (byte)random.Next(256);
            }

            try
            {
                MessageJsonReader.ReadDocument(body.AsSpan(0, random.Next(body.Length + 1)), NewBatch());
            }
            catch (ProblemException exception)
            {
                Assert.InRange(exception.Problem.Status, 400, 413);
            }
        }
    }

    private static RoutedBatch NewBatch() =>
        new("test", new PartitionRoute(1, null, 0), null, MessageBatchLimits.PayloadBytesMax);

    private static bool Read(RoutedBatch batch, string body) =>
        MessageJsonReader.ReadDocument(Encoding.UTF8.GetBytes(body), batch);
}
