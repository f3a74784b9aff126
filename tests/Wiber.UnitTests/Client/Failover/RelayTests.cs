using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// What a request that is passed on says when its answer was lost. Method: a scripted node breaks a connection that was used before,
/// after it has done what was asked: there HttpClient sends a request without content again by itself.
/// </summary>
public sealed class RelayTests
{
    [Theory]
    [InlineData("/v1/topics/t", "unknown_topic")]
    [InlineData("/v1/topics/t/messages/7?partition=1", "unknown_message")]
    [InlineData("/v1/groups/g", "unknown_group")]
    public async Task What_is_gone_after_a_lost_answer_was_deleted(string path, string code)
    {
        await using FakeApiNode node = await StartAsync(context => FakeApiNode.ProblemAsync(context, 404, code));
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);
        await client.GetTopicsAsync();

        using HttpResponseMessage answer = await client.RelayAsync(Delete(path));

        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
        Assert.Equal(2, Count(node, path));
    }

    [Fact]
    public async Task Another_refusal_after_a_lost_answer_says_that_the_outcome_is_unknown()
    {
        const string Path = "/v1/nodes/n3";
        await using FakeApiNode node = await StartAsync(context => FakeApiNode.ProblemAsync(context, 404, "unknown_node"));
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);
        await client.GetTopicsAsync();

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.RelayAsync(Delete(Path)));

        Assert.Equal(WiberErrorCodes.OutcomeUnknown, error.Code);
        Assert.Equal(2, Count(node, Path));
    }

    private static RelayRequest Delete(string path) => new() { Method = HttpMethod.Delete, PathAndQuery = path };

    private static int Count(FakeApiNode node, string path) => node.Requests.Count(request => request.Target == path);

    /// <summary>A node that does the first change that it is asked for and breaks the connection instead of an answer.</summary>
    private static Task<FakeApiNode> StartAsync(Func<Microsoft.AspNetCore.Http.HttpContext, Task> answerNext)
    {
        int changes = 0;
        return FakeApiNode.StartAsync((context, _) =>
        {
            if (context.Request.Method == "GET")
            {
                return FakeApiNode.JsonAsync(context, """{"topics":[]}""");
            }

            if (Interlocked.Increment(ref changes) > 1)
            {
                return answerNext(context);
            }

            context.Abort();
            return Task.CompletedTask;
        });
    }
}
