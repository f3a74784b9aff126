using System.Text;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.ClusterTests.Ways;

/// <summary>
/// Goal: what one way in takes, every way out gives as it was written, and no message keeps a reader from those behind it. Method:
/// odd messages go into one topic by every way that can say them, and all of it is read by every way out.
/// </summary>
public sealed class EveryWayTests(WaySurroundings ways) : IClassFixture<WaySurroundings>
{
    private const string Topic = "messages";

    [Fact]
    public async Task What_one_way_in_takes_every_way_out_gives()
    {
        await ways.Client.CreateTopicAsync(new NewTopic { Topic = Topic });
        var stored = new List<Sample>();
        foreach (WayIn way in WayIn.All)
        {
            Sample[] carried = [.. Sample.Good
                .Select((sample, index) => way.Carry(sample with { Id = $"{way.Name}-{index}{sample.Id}" }))
                .OfType<Sample>()];
            Assert.True(await way.SendAsync(ways, Topic, carried), $"{way.Name} refuses {await FindRefusedAsync(way, carried)}");
            stored.AddRange(carried);
        }

        var faults = new List<string>();
        foreach (WayOut way in WayOut.All)
        {
            faults.AddRange(await FindFaultsAsync(way, stored));
        }

        Assert.Empty(faults);
    }

    [Fact]
    public async Task What_cannot_be_given_as_it_was_written_is_refused_by_every_way_in()
    {
        var taken = new List<string>();
        foreach (WayIn way in WayIn.All)
        {
            foreach (Sample sample in Sample.Bad.Select(way.Carry).OfType<Sample>())
            {
                if (await way.SendAsync(ways, "messages", [sample]))
                {
                    taken.Add($"{way.Name}: {Seen.All(sample)}");
                }
            }
        }

        Assert.Empty(taken);
    }

    [Fact]
    public async Task The_chat_gives_what_was_said_by_it_and_by_others()
    {
        using LineClient chat = await LineClient.OpenAsync(ways.ChatPort);
        await chat.SendAsync("""{"type":"login","sender":"ana"}""");
        Assert.Equal("Welcome, ana!", await HearAsync(chat));
        string[] texts = [.. Sample.Good.Where(each => each is { ContentType: null, IsText: true }).Select(each => each.ReadableText)];
        foreach (string text in texts)
        {
            await chat.SendAsync($"{{\"type\":\"chat\",\"content\":{Sample.Quote(text)}}}");
            Assert.Equal(text, await HearAsync(chat));
        }

        Assert.Equal(texts, (await ways.Client.FetchAsync("chat", FetchStart.Last(texts.Length))).Messages.Select(each => each.GetText()));
        await ways.Client.PublishBatchAsync("chat", 0, [.. Sample.Good.Select(each => each.ToOutgoing())]);
        foreach (Sample sample in Sample.Good)
        {
            Assert.Equal(Encoding.UTF8.GetString(sample.Payload), await HearAsync(chat));
        }
    }

    [Fact]
    public async Task What_is_no_text_comes_back_as_it_was_however_it_was_published_and_copied()
    {
        const string Bytes = "bytes";
        byte[] any = [0, 1, 0xff];
        OutgoingMessage[] messages =
        [
            OutgoingMessage.Text("text") with { Id = "1", KeyBytes = any },
            new OutgoingMessage { Id = "2", Key = "deleted", Payload = default, IsPayloadNull = true },
            new OutgoingMessage { Id = "3", Payload = any, IsCopy = true, HeaderList = [new("a", "1"), new("a", "2")] },
            OutgoingMessage.Text("") with
            {
                Id = "4", HeaderList = [MessageHeader.OfBytes("a", any), MessageHeader.OfBytes("a", null), new("b", "\0")],
            },
        ];
        string[] expected = [.. messages.Select(Show)];
        Assert.Equal(expected.Length, expected.Distinct().Count());

        // One by one over a connection, together as JSON, and as a batch.
        await ways.Client.PublishAsync(Bytes, OutgoingMessage.Text("first"));
        foreach (OutgoingMessage message in messages)
        {
            await ways.Client.PublishAsync(Bytes, message);
        }

        await ways.Client.PublishAsync($"{Bytes}-json", messages);
        await ways.Client.PublishBatchAsync($"{Bytes}-batch", 0, messages);
        Assert.Equal(expected, (await ReadAsync(Bytes)).Skip(1));
        Assert.Equal(expected, await ReadAsync($"{Bytes}-json"));
        Assert.Equal(expected, await ReadAsync($"{Bytes}-batch"));

        string lines = (await ways.RunConsoleAsync(null, "receive", $"{Bytes}-json", "--json")).Output;
        Assert.Equal(0, (await ways.RunConsoleAsync(lines, "send", $"{Bytes}-copy", "--ndjson")).ExitCode);
        Assert.Equal(expected, await ReadAsync($"{Bytes}-copy"));

        string[] filter = ["--key-base64", Convert.ToBase64String(any)];
        string found = (await ways.RunConsoleAsync(null, ["receive", $"{Bytes}-copy", .. filter])).Output;
        Assert.EndsWith("] text", found.TrimEnd(), StringComparison.Ordinal);
        Assert.Equal(0, (await ways.RunConsoleAsync(null, "send", Bytes, "--null", "--key", "k", "--id", "5")).ExitCode);
        Assert.Equal(Show(messages[1] with { Id = "5", Key = "k" }), (await ReadAsync(Bytes))[^1]);
    }

    [Fact]
    public async Task Every_export_keeps_an_assigned_id_and_gives_a_generated_one_the_same_unique_copy()
    {
        await ways.Client.PublishAsync("ids", ["generated", OutgoingMessage.Text("own") with { Id = "47.1" }]);
        IReadOnlyList<Message> originals = (await ways.Client.FetchAsync("ids", FetchStart.Earliest)).Messages;

        // Another cluster generates the same id for another message, and earlier releases copied that id unchanged.
        await ways.Client.PublishAsync("ids-copy", OutgoingMessage.Text("other") with { Id = originals[0].Id });
        string printed = (await ways.RunConsoleAsync(null, "receive", "ids", "--json")).Output;
        JsonElement page = await ways.GetAsync(ways.Gateway, "/v1/topics/ids/messages?from=earliest");
        string served = string.Join('\n', page.GetProperty("messages").EnumerateArray());
        Assert.Equal(0, (await ways.RunConsoleAsync(printed, "send", "ids-copy", "--ndjson")).ExitCode);
        ProgramRun again = await ways.RunConsoleAsync(served, "send", "ids-copy", "--ndjson");
        Assert.Equal(0, again.ExitCode);
        Assert.Contains("2 messages acknowledged (0 stored, 2 skipped as duplicates)", again.Errors, StringComparison.Ordinal);

        await ways.Client.PublishAsync("ids-copy", [.. originals.Select(OutgoingMessage.Copy)]);

        IReadOnlyList<Message> copies = (await ways.Client.FetchAsync("ids-copy", FetchStart.Earliest)).Messages;
        Assert.Equal(["other", "generated", "own"], copies.Select(each => each.GetText()));
        Assert.Equal("47.1", copies[2].Id);
    }

    private static async Task<string> HearAsync(LineClient chat) =>
        Seen.Parse(await chat.ReadAsync()).GetProperty("content").GetString()!;

    /// <summary>The messages of a topic as their copies would be sent.</summary>
    private async Task<string[]> ReadAsync(string topic)
    {
        FetchAnswer answer = await ways.Client.FetchAsync(topic, FetchStart.Earliest);
        return [.. answer.Messages.Select(message => Show(OutgoingMessage.Copy(message)))];
    }

    private static string Show(OutgoingMessage message)
    {
        var batch = new MessageBatchWriter();
        batch.Begin(Topic);
        Assert.True(batch.TryAdd(message.ToContent(), out MessageBatchError error), error.ToString());
        return Convert.ToHexString(batch.Body.Span);
    }

    private async Task<string> FindRefusedAsync(WayIn way, Sample[] samples)
    {
        var refused = new List<Seen>();
        foreach (Sample sample in samples)
        {
            if (!await way.SendAsync(ways, Topic, [sample]))
            {
                refused.Add(Seen.All(sample));
            }
        }

        return string.Join('\n', refused);
    }

    private async Task<IReadOnlyList<string>> FindFaultsAsync(WayOut way, List<Sample> stored)
    {
        Seen[] seen;
        try
        {
            seen = [.. await way.ReadAsync(ways, Topic, stored.Count)];
        }
        catch (Exception error)
        {
            return [$"{way.Name} ends: {error.Message}"];
        }

        return
        [
            .. stored.Zip(seen)
                .Where(each => way.Expect(each.First) != each.Second)
                .Select(each => $"{way.Name} gives {each.Second} for {way.Expect(each.First)}"),
            .. seen.Length == stored.Count ? (string[])[] : [$"{way.Name} gives {seen.Length} of {stored.Count}"],
        ];
    }
}
