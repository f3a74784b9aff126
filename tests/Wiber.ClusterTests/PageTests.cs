using System.Net;
using System.Text;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a web page of this machine uses whichever node it likes. Method: what a browser sends for one, which cannot follow a
/// redirect to another node, to each of three.
/// </summary>
public sealed class PageTests(ThreeLocalNodes nodes) : IClassFixture<ThreeLocalNodes>
{
    private const string Page = "http://localhost:5173";

    [Fact]
    public async Task A_page_writes_and_reads_through_every_node()
    {
        TestCluster cluster = await nodes.ResetAsync();
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });
        foreach (string id in cluster.NodeIds)
        {
            var address = new Uri(cluster.Address(id).ClientUri, "/v1/topics/pages/messages");
            await AskAsync(http, HttpMethod.Post, address, $$"""{"payload":"{{id}}"}""");
            string stored = await AskAsync(http, HttpMethod.Get, new Uri(address, "?consistency=leader&last=1"), null);
            Assert.Contains($"\"payload\":\"{id}\"", stored, StringComparison.Ordinal);
        }
    }

    private static async Task<string> AskAsync(HttpClient http, HttpMethod method, Uri address, string? body)
    {
        using var request = new HttpRequestMessage(method, address);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        request.Headers.Add("Origin", Page);
        using HttpResponseMessage answer = await http.SendAsync(request);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        Assert.Equal(Page, answer.Headers.GetValues("Access-Control-Allow-Origin").Single());
        return await answer.Content.ReadAsStringAsync();
    }
}
