using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// A leader that gets far more than it takes at a time: it refuses with 503 and Retry-After, its memory stays bounded, small
/// questions are answered meanwhile, and when the flood ends everything that was acknowledged is there, once.
/// </summary>
[Collection(Alone.Name)]
public sealed class OverloadTests
{
    private const string Rejections = "wiber_limit_refused_total{limit=\"request_bytes\"}";
    private const int Mebibyte = 1024 * 1024;
    private const int Clients = 48;
    private const int RequestsPerClient = 6;
    private const long MemoryBytesMax = 900L * Mebibyte;

    private readonly ConcurrentDictionary<string, bool> _acknowledged = new();
    private int _refused;

    [Fact]
    public async Task A_flood_is_refused_in_bounded_memory_and_nothing_acknowledged_is_lost()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: new LimitOptions { RequestBytesMax = 8 * Mebibyte }, profile: TestProfile.Local);
        string leader = await cluster.WaitForLeaderAsync();
        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);
        http.BaseAddress = cluster.Address(leader).ClientUri;

        // No body is complete before the first rejection, so the limit is reached even if the node is faster than the clients.
        Task limitReached = TestCluster.WaitUntilAsync(async () => await ReadFigureAsync(http, Rejections) > 0, "a rejection");
        Task flood = Task.WhenAll(Enumerable.Range(0, Clients).Select(client => FloodAsync(http, client, limitReached)));
        double memoryMax = await WatchMemoryAsync(http, flood);
        await flood;

        Assert.True(_refused > 0, "nothing was refused: this was no flood");
        Assert.True(memoryMax < MemoryBytesMax, $"the leader took {memoryMax / Mebibyte:F0} MiB");
        Assert.False((await cluster.Client.PublishAsync("flood", OutgoingMessage.Text("after"))).Duplicate);
        await cluster.WaitForCatchUpAsync();
        Dictionary<string, int> found = (await cluster.ReadAllAsync(leader, "flood"))
            .GroupBy(message => message.Id).ToDictionary(same => same.Key!, same => same.Count());
        Assert.All(_acknowledged.Keys, id => Assert.Equal(1, found.GetValueOrDefault(id)));
        await TestCluster.WaitUntilAsync(
            async () => await ReadFigureAsync(http, "wiber_limit_used{limit=\"request_bytes\"}") == 0, "the bodies to be released");
        Assert.True(await ReadFigureAsync(http, Rejections) >= _refused / 2);
    }

    /// <summary>Sends its messages, each again for as long as it is refused.</summary>
    private async Task FloodAsync(HttpClient http, int client, Task limitReached)
    {
        string payload = new((char)('a' + (client % 26)), Mebibyte / 2);
        for (int number = 0; number < RequestsPerClient;)
        {
            string id = $"{client}-{number}";
            using var body = new HeldContent(Encoding.UTF8.GetBytes($$"""{"payload":"{{payload}}","id":"{{id}}"}"""), limitReached);
            body.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            using HttpResponseMessage answer = await http.PostAsync("/v1/topics/flood/messages", body);
            if (answer.StatusCode == HttpStatusCode.OK)
            {
                _acknowledged[id] = true;
                number++;
                continue;
            }

            Assert.Contains((int)answer.StatusCode, (int[])[503, 504, 307]);
            if (answer.StatusCode == HttpStatusCode.ServiceUnavailable)
            {
                Assert.NotNull(answer.Headers.RetryAfter?.Delta);

                // On a busy machine, an election also causes 503s.
                if ((await answer.Content.ReadAsStringAsync()).Contains("\"code\":\"overloaded\"", StringComparison.Ordinal))
                {
                    Interlocked.Increment(ref _refused);
                }
            }
            else if (answer.StatusCode == HttpStatusCode.TemporaryRedirect)
            {
                // Another node leads by now, which is no part of this flood.
                return;
            }

            await Task.Delay(50);
        }
    }

    private static async Task<double> WatchMemoryAsync(HttpClient http, Task flood)
    {
        double memoryMax = 0;
        while (!flood.IsCompleted)
        {
            memoryMax = Math.Max(memoryMax, await ReadFigureAsync(http, "process_resident_memory_bytes"));
            await Task.Delay(50);
        }

        return memoryMax;
    }

    private static async Task<double> ReadFigureAsync(HttpClient http, string series)
    {
        string page = await http.GetStringAsync("/metrics");
        string line = page.Split('\n').Single(each => each.StartsWith(series + " ", StringComparison.Ordinal));
        return double.Parse(line[(series.Length + 1)..], CultureInfo.InvariantCulture);
    }

    /// <summary>A body whose last byte waits for a task.</summary>
    private sealed class HeldContent(byte[] bytes, Task released) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.WriteAsync(bytes.AsMemory(..^1));
            await stream.FlushAsync();
            await released;
            await stream.WriteAsync(bytes.AsMemory(^1..));
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return true;
        }
    }
}
