using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

internal static class Leaderless
{
    /// <summary>Sends one request. A client would retry, and report an unknown outcome if its deadline ended an attempt.</summary>
    public static async Task AssertRejectsAsync(TestCluster cluster, string node, string topic)
    {
        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);
        using HttpResponseMessage response = await http.PostAsJsonAsync(
            new Uri(cluster.Address(node).ClientUri, $"/v1/topics/{topic}/messages"), new { payload = "must not be" });
        Assert.Equal(WiberErrorCodes.NoLeader, (await response.Content.ReadFromJsonAsync<ProblemDocument>())!.Code);
    }
}
