using System.IO.Pipelines;
using System.Text;
using Wiber.Admin.Importing;
using Wiber.Client.Api;

namespace Wiber.UnitTests.Client.Importing;

/// <summary>
/// Goal: what people, editors and Windows save is sent as it was meant, or refused with its line, the reason and the way out.
/// Method: the same lines and messages saved in many ways, a few bytes at a time and all at once, to a publisher that records.
/// </summary>
public sealed class SavedInputTests
{
    private static readonly string[] Payloads = ["é 1", "{\"n\":1.10, \"b\":[\"]\", \"}\\\"\"]}", "3"];

    private static readonly string[] Messages =
        ["""{"payload":"é 1"}""", """{"payload":{"n":1.10, "b":["]", "}\""]}}""", """{"payload":"3"}"""];

    public static TheoryData<string> Ndjson =>
    [
        string.Join('\n', Messages),
        string.Join("\r\n", Messages) + "\r\n",
        $"\n\n{Messages[0]}\n\n  \t\n{Messages[1]}\n{Messages[2]}\n\n\n",
        $"  {Messages[0]}\n\t{Messages[1]}  \n{Messages[2]} ",
        $"[{string.Join(',', Messages)}]",
        $"[\r\n  {string.Join(",\r\n  ", Messages)}\r\n]\r\n",
        $"[\n  {string.Join("\n  ,\n  ", Messages).Replace(":", " :\n    ")}\n  ,\n]\n\n",
        $"{Messages[0]}\n[{Messages[1]},\n {Messages[2]}]\n[]\n",
    ];

    [Theory]
    [MemberData(nameof(Ndjson))]
    public async Task Messages_in_json_are_taken_a_line_each_and_as_an_array(string saved)
    {
        foreach (Encoding encoding in (Encoding[])[new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            foreach (int pieceBytes in (int[])[2, 7, 10_000])
            {
                byte[] bytes = [.. encoding.GetPreamble(), .. encoding.GetBytes(saved)];
                List<string> sent = await SendAsync(bytes, pieceBytes, new JsonLines(new OutgoingMessage { Payload = default }));
                Assert.Equal(Payloads, sent.Select(payload => payload.Replace(" :\n    ", ":")));
            }
        }
    }

    [Fact]
    public async Task Lines_of_text_are_the_same_in_every_encoding()
    {
        foreach (Encoding encoding in (Encoding[])[new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            byte[] bytes = [.. encoding.GetPreamble(), .. encoding.GetBytes("grün\r\n\r\n😀")];
            Assert.Equal(["grün", "", "😀"], await SendAsync(bytes, 3, new PayloadLines(new OutgoingMessage { Payload = default })));
        }
    }

    [Theory]
    [InlineData("one\r\ntwo\r\n")]
    [InlineData("grün\nblau")]
    [InlineData("Привет\nмир\n")]
    [InlineData("\none\n")]
    public async Task Utf16_without_a_byte_order_mark_stores_no_text(string text)
    {
        var template = new OutgoingMessage { Payload = default };
        foreach (Encoding encoding in (Encoding[])[Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            byte[] bytes = encoding.GetBytes(text);
            foreach (ILineFormat format in (ILineFormat[])[new PayloadLines(template), new JsonLines(template)])
            {
                MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(() => SendAsync(bytes, 1_000, format));
                Assert.Matches("^line 1 .*UTF-16 without a byte order mark", error.Message);
            }

            Assert.Equal("application/octet-stream", new MessageImport("t").CreateMessage(bytes).ContentType);
        }
    }

    [Fact]
    public async Task No_character_is_split_between_two_reads()
    {
        string[] lines = [.. Enumerable.Range(0, 300).Select(i => new string('x', i % 3) + string.Concat(Enumerable.Repeat("😀", 1_000)))];
        byte[] bytes = Encoding.UTF8.GetBytes(string.Join('\n', lines));

        Assert.Equal(lines, await SendAsync(bytes, int.MaxValue, new PayloadLines(new OutgoingMessage { Payload = default })));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_line_is_read_before_more_input_arrives(bool isUtf16)
    {
        Encoding encoding = isUtf16 ? Encoding.Unicode : Encoding.UTF8;
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(isUtf16 ? encoding.GetPreamble() : []);
        await using IAsyncEnumerator<IReadOnlyList<InputLine>> chunks =
            new LineChunker(pipe.Reader.AsStream(), new LineChunkOptions()).ReadAsync(CancellationToken.None).GetAsyncEnumerator();
        foreach (string line in (string[])["", "two"])
        {
            await pipe.Writer.WriteAsync(encoding.GetBytes(line + "\n"));

            Assert.True(await chunks.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(60)));
            Assert.Equal(line, Encoding.UTF8.GetString(Assert.Single(chunks.Current).Text.Span));
        }
    }

    [Fact]
    public async Task Bytes_stay_what_they_are()
    {
        byte[] bytes = Encoding.Unicode.GetPreamble();
        var publisher = new RecordingPublisher();
        var format = new PayloadLines(new OutgoingMessage { Payload = default, ContentType = "application/octet-stream" });

        await new LineSender(publisher.PublishAsync, format, _ => Task.CompletedTask).SendAsync(
            new MemoryStream(bytes), new LineChunkOptions(), CancellationToken.None);

        Assert.Equal(bytes, Assert.Single(publisher.Payloads));
    }

    [Fact]
    public async Task Text_that_breaks_off_is_named_behind_the_lines_that_were_sent()
    {
        var publisher = new RecordingPublisher();
        var sender = new LineSender(
            publisher.PublishAsync, new PayloadLines(new OutgoingMessage { Payload = default }), _ => Task.CompletedTask);
        byte[] halfACharacter = [0x3d, 0xd8, .. "x\0"u8];
        byte[] input = [.. Encoding.Unicode.GetPreamble(), .. Encoding.Unicode.GetBytes("a\nb"), .. halfACharacter];

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(new PieceStream(input, 2), new LineChunkOptions(), CancellationToken.None));

        Assert.StartsWith("line 2 and all later lines were not acknowledged", error.Message);
        Assert.Contains("convert it to UTF-8", error.Message);
        Assert.Equal("a"u8.ToArray(), Assert.Single(publisher.Payloads));
    }

    [Theory]
    [InlineData("{\"payload\":\"a\"}\n\n{\"payload\":\"caf\u00e9\"}\n", "line 3 ", "Windows-1252")]
    [InlineData("[\n{\"payload\":\"a\"},\n{\"payload\":\"caf\u00e9\"}]", "line 3 ", "convert it to UTF-8")]
    [InlineData("{\"payload\":\"a\"}\n{\n  \"payload\": 1\n}\n", "line 2 ", "write each message on one line")]
    [InlineData("[{\"payload\":\"a\"},\n {\"payload\":\"b\"", "line 2 ", "not valid JSON")]
    [InlineData("[{\"payload\":\"a\"}\n", "line 2 ", "ends before the closing ]")]
    public async Task What_cannot_be_read_is_named_with_its_line_and_the_way_out(string latin1, string line, string reason)
    {
        var publisher = new RecordingPublisher();
        var sender = new LineSender(
            publisher.PublishAsync, new JsonLines(new OutgoingMessage { Payload = default }), _ => Task.CompletedTask);

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(() => sender.SendAsync(
            new MemoryStream(Encoding.Latin1.GetBytes(latin1)), new LineChunkOptions(), CancellationToken.None));

        Assert.StartsWith(line, error.Message);
        Assert.Contains(reason, error.Message);
        Assert.Contains("the message before it was stored", error.Message);
        Assert.Equal("a"u8.ToArray(), Assert.Single(publisher.Payloads));
    }

    private static async Task<List<string>> SendAsync(byte[] input, int pieceBytes, ILineFormat format)
    {
        var publisher = new RecordingPublisher();
        var sender = new LineSender(publisher.PublishAsync, format, _ => Task.CompletedTask);
        await sender.SendAsync(new PieceStream(input, pieceBytes), new LineChunkOptions(), CancellationToken.None);
        return [.. publisher.Payloads.Select(Encoding.UTF8.GetString)];
    }

    private sealed class RecordingPublisher
    {
        public List<byte[]> Payloads { get; } = [];

        public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
            IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
        {
            Payloads.AddRange(messages.Select(message => message.Payload.ToArray()));
            return Task.FromResult<IReadOnlyList<PublishAnswer>>(
                [.. messages.Select(_ => new PublishAnswer { Topic = "t", Partition = 0 })]);
        }
    }
}
