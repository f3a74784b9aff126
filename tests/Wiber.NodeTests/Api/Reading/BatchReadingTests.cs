using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Reading;

/// <summary>
/// Goal: who reads a partition in batches gets each message once and as it was published, beside other readers, and can keep it.
/// Method: a node and the client; messages larger than a piece of an answer, several readers at a time, answers of all sizes.
/// </summary>
public sealed class BatchReadingTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const string Topic = "read-back";
    private const int Count = 60;

    [Fact]
    public async Task All_readers_get_all_messages_from_their_offset_on()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await PublishAsync(client);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async reader =>
        {
            // Kept until all were read: no answer may lie where another one comes.
            var batches = new List<FetchedBatch>();
            await foreach (FetchedBatch batch in client.ReadBatchesAsync(Topic, 0, offset: reader, bytesMax: 1 + (reader * 200_000)))
            {
                batches.Add(batch);
            }

            Assert.Equal(Enumerable.Range(reader, Count - reader).Select(Text), batches.SelectMany(ReadTexts));
        }));
    }

    [Fact]
    public async Task Who_has_enough_stops_and_who_begins_at_the_end_gets_nothing()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        const string topic = "stopped";
        for (int i = 0; i < 3; i++)
        {
            await client.PublishBatchAsync(topic, 0, [OutgoingMessage.Text(Text(i))]);
        }

        await foreach (FetchedBatch batch in client.ReadBatchesAsync(topic, 0, bytesMax: 1))
        {
            Assert.Equal([Text(0)], ReadTexts(batch));
            break;
        }

        await foreach (FetchedBatch batch in client.ReadBatchesAsync(topic, 0, offset: 3))
        {
            Assert.Fail($"there is no batch at {batch.Place.BaseOffset}");
        }
    }

    [Fact]
    public async Task A_slow_reader_gets_its_answer_whatever_others_read_meanwhile()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        const string topic = "slow";
        const int count = 10;
        for (int i = 0; i < count; i++)
        {
            await client.PublishBatchAsync(topic, 0, [OutgoingMessage.Text(new string((char)('a' + i), 800_000))]);
        }

        // More than the system holds for who takes nothing.
        var path = new Uri($"/v1/topics/{topic}/batches?bytesMax={MessageBatchLimits.BatchBytesMax}", UriKind.Relative);
        HttpResponseMessage[] slow = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ =>
            node.Http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead)));
        await Task.WhenAll(Enumerable.Range(1, 8).Select(async reader =>
        {
            await foreach (FetchedBatch batch in client.ReadBatchesAsync(topic, 0, offset: reader))
            {
                Assert.Single(ReadTexts(batch));
            }
        }));

        foreach (HttpResponseMessage answer in slow)
        {
            using (answer)
            {
                Assert.Equal(count, FetchedBatch.ReadAll(await answer.Content.ReadAsByteArrayAsync()).Count);
            }
        }
    }

    private static async Task PublishAsync(WiberClient client)
    {
        for (int first = 0; first < Count; first += 3)
        {
            await client.PublishBatchAsync(
                Topic, 0, [.. Enumerable.Range(first, 3).Select(number => OutgoingMessage.Text(Text(number)))]);
        }
    }

    /// <summary>A text that no other message has a part of in the same place, some of them longer than a piece of an answer.</summary>
    private static string Text(int number) => string.Concat(Enumerable.Repeat($"<{number}>", 1 + (number * 500)));

    private static List<string> ReadTexts(FetchedBatch batch)
    {
        var texts = new List<string>();
        foreach (FetchedMessageView message in batch)
        {
            texts.Add(Encoding.UTF8.GetString(message.Message.Payload));
        }

        return texts;
    }
}
