using System.Net;
using System.Net.Http.Headers;
using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.NodeTests.Api.Security;

/// <summary>Goal: every denial is in the audit log once, with the denied name, wherever the request has that name.</summary>
public sealed class DenialAuditTests(TwoTeamsNode node) : IClassFixture<TwoTeamsNode>
{
    [Theory]
    [InlineData("DELETE /v1/topics/bank.x", "", "")]
    [InlineData("GET /v1/topics/wiber.replies/messages", "", "")]
    [InlineData("POST /v1/topics", """{"topic":"bank.x"}""", "CreateTopic bank.x")]
    [InlineData("PUT /v1/groups/shop-a/members/m", """{"topics":["bank.x"]}""", "ReadTopic bank.x")]
    [InlineData(
        "POST /v1/groups/shop-a/commits", """{"offsets":[{"topic":"bank.x","partition":0,"offset":0}]}""", "ReadTopic bank.x")]
    [InlineData("POST /v1/groups/shop-a/reset", """{"topic":"bank.x","to":"latest"}""", "ReadTopic bank.x")]
    [InlineData(
        "POST /v1/groups/shop-a/attempts",
        """{"topic":"shop.orders","partition":0,"offset":0,"reason":"no","attempts":1,"deadTopic":"bank.x"}""",
        "Publish bank.x")]
    [InlineData("POST /v1/groups/shop-shared/members/first/heartbeat", """{"joinedAt":JOINED,"generation":0}""", "bank.accounts")]
    public async Task A_denied_request_is_logged(string route, string body, string detail)
    {
        using var request = new HttpRequestMessage(new HttpMethod(route.Split(' ')[0]), route.Split(' ')[1]);
        request.Content = new StringContent(
            body.Replace("JOINED", $"{node.JoinedAt[TwoTeamsNode.SharedGroup]}", StringComparison.Ordinal));
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", node.TeamToken);

        using HttpResponseMessage response = await node.Http.SendAsync(request);

        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        string line = Assert.Single(node.Log.Lines, each => each.StartsWith($"denied {route} ", StringComparison.Ordinal));
        Assert.EndsWith(detail.Length == 0 ? $"{route} to shop" : $"{detail}) to shop", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_denied_batch_is_logged()
    {
        using WiberClient shop = node.ClientOf(node.TeamToken);

        await Assert.ThrowsAsync<WiberApiException>(() => shop.PublishBatchAsync("bank.batch", 0, ["foreign"]));

        Assert.Contains("denied POST /v1/batches (Publish bank.batch) to shop", node.Log.Lines);
    }
}
