using System.Globalization;
using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>A read without options includes every acknowledged message, or fails.</summary>
public sealed class DefaultReadTests(ITestOutputHelper output)
{
    /// <summary>WIBER_READ_WRITES sets the number of writes. The leader is killed after every 250.</summary>
    [Fact]
    public async Task No_read_from_another_node_misses_the_preceding_write_while_leaders_are_killed()
    {
        const int WritesPerKill = 250;
        int count = int.Parse(Environment.GetEnvironmentVariable("WIBER_READ_WRITES") ?? "600", CultureInfo.InvariantCulture);
        await using TestCluster cluster = await TestCluster.StartAsync();
        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);
        using WiberClient writer = cluster.CreateClient(TimeSpan.FromMinutes(1));
        using WiberClient reader = cluster.CreateClient(TimeSpan.FromMinutes(1));
        string leader = await cluster.WaitForLeaderAsync();
        Task restart = Task.CompletedTask;
        (int served, int kills) = (0, 0);
        for (int i = 1; i <= count; i++)
        {
            PublishAnswer written = await writer.PublishAsync("t", OutgoingMessage.Text($"<{i}>"));
            string node = cluster.NodeIds.Where(id => id != leader).ElementAt(i % 2);
            if (i % WritesPerKill == 0)
            {
                // The followers may not know yet that this write is committed.
                await restart;
                restart = RestartAsync(await cluster.WaitForLeaderAsync());
                kills++;
                await ReadWithClientAsync(i, written);
            }

            if (await TryReadAsync(node, written.Offset) is { } page)
            {
                Assert.True(page.Contains($"<{i}>", StringComparison.Ordinal), $"{node} missed write {i}: {page}");
                served++;
            }
            else
            {
                await ReadWithClientAsync(i, written);
            }

            leader = i % WritesPerKill == 1 ? await cluster.WaitForLeaderAsync() : leader;
        }

        await restart;
        output.WriteLine($"{count} writes, {kills} leaders killed, {served} plain reads and all reads of the client succeeded");
        Assert.InRange(served, count / 3, count);

        // A plain request goes to one node, once. The client waits out an election, and leaves a node that is down.
        async Task ReadWithClientAsync(int number, PublishAnswer written) =>
            Assert.Equal($"<{number}>", (await reader.FetchAsync("t", FetchStart.At(written.Offset!.Value))).Messages[0].GetText());

        async Task RestartAsync(string id)
        {
            await cluster.Node(id).KillAsync();
            await cluster.Node(id).StartAsync();
        }

        async Task<string?> TryReadAsync(string id, long? offset)
        {
            try
            {
                using HttpResponseMessage response =
                    await http.GetAsync(new Uri(cluster.Address(id).ClientUri, $"/v1/topics/t/messages?offset={offset}"));
                return response.StatusCode == HttpStatusCode.ServiceUnavailable ? null : await response.Content.ReadAsStringAsync();
            }
            catch (HttpRequestException)
            {
                // The node is restarting.
                return null;
            }
        }
    }

    [Fact]
    public async Task Without_a_majority_a_read_fails_and_names_the_local_read_which_works()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("hello"));
        await cluster.Client.ResetGroupAsync("g", new GroupReset { Topic = "t", To = "earliest" });
        await cluster.WaitForCatchUpAsync();
        string leader = await cluster.WaitForLeaderAsync();
        string survivor = cluster.NodeIds.First(id => id != leader);
        using HttpClient http = cluster.CreateHttpClient();
        Uri node = cluster.Address(survivor).ClientUri;
        using HttpResponseMessage firstPage = await http.GetAsync(new Uri(node, "/v1/topics/t/messages"));
        await Task.WhenAll(cluster.NodeIds.Where(id => id != survivor).Select(id => cluster.Node(id).KillAsync()));

        string[] paths =
            ["/v1/topics/t/messages", "/v1/topics/t/batches", "/v1/topics", "/v1/topics/t", "/v1/groups", "/v1/groups/g", "/messages"];
        await Task.WhenAll(paths.Select(async path =>
        {
            using HttpResponseMessage failed = await http.GetAsync(new Uri(node, path));
            using HttpResponseMessage local = await http.GetAsync(new Uri(node, $"{path}?consistency=local"));
            Assert.Equal((path, HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK), (path, failed.StatusCode, local.StatusCode));
            Assert.Contains("with consistency=local", await failed.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }));

        // A later page of a confirmed read needs no leader, unless the node lacks its index.
        ulong index = ulong.Parse(firstPage.Headers.GetValues("Wiber-Read-Index").Single(), CultureInfo.InvariantCulture);
        Assert.Equal(HttpStatusCode.OK, await ReadPageAsync(index));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await ReadPageAsync(index + 1_000));

        using WiberClient client = cluster.CreateClient(TimeSpan.FromSeconds(4));
        Task[] reads = [client.FetchAsync("t", FetchStart.Earliest), client.GetGroupAsync("g")];
        foreach (Task read in reads)
        {
            WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => read);
            Assert.Equal(WiberErrorCodes.NoLeader, error.Code);
            Assert.Contains("with ReadConsistency.Local", error.Message, StringComparison.Ordinal);
        }

        using WiberClient follower = cluster.ClientOf(survivor);
        Assert.Equal("hello", (await follower.ReceiveAsync("t", FetchStart.Earliest).FirstAsync()).GetText());
        Assert.Equal(1, (await follower.GetGroupAsync("g")).Lag);

        async Task<HttpStatusCode> ReadPageAsync(ulong readIndex)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, "/v1/topics/t/messages"));
            request.Headers.Add("Wiber-Read-Index", $"{readIndex}");
            using HttpResponseMessage response = await http.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task The_lag_of_a_group_includes_partitions_without_a_commit()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "t", Partitions = 2 });
        await cluster.Client.ResetGroupAsync("g", new GroupReset { Topic = "t", Partition = 0, To = "latest" });

        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("unread"), partition: 1);

        Assert.Equal([0, 1], (await cluster.Client.GetGroupAsync("g")).Partitions.Select(each => each.Lag));
    }
}
