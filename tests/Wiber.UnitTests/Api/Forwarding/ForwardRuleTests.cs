using Microsoft.AspNetCore.Http;
using Wiber.Node.Api.Forwarding;
using Wiber.Protocol.Transport;

namespace Wiber.UnitTests.Api.Forwarding;

/// <summary>Whose requests go to the leader by themselves, told by what clients really send.</summary>
public sealed class ForwardRuleTests
{
    private const string Messages = "/v1/topics/t/messages";
    private const string Json = "application/json";

    [Theory]
    [InlineData("curl/8.14.1", "application/x-www-form-urlencoded", Messages)]
    [InlineData("curl/8.14.1", Json, "/v1/groups/g/commits")]
    [InlineData("python-requests/2.32.3", Json, Messages)]
    // HttpClient of .NET has no name.
    [InlineData(null, "application/json; charset=utf-8", "/v1/topics")]
    [InlineData(null, Json, Messages)]
    [InlineData(null, Json, "/send")]
    [InlineData(null, Json, "/v1/groups/g/commits")]
    [InlineData(null, null, "/v1/topics/t")]
    public void Who_would_lose_a_token_is_passed_on(string? name, string? contentType, string path) =>
        Assert.True(ForwardRule.IsForwarded(Ask(name, contentType, path)));

    [Theory]
    [InlineData("Wiber.Client/0.1.0", Json, Messages)]
    [InlineData("Wiber.Client/0.1.0", null, "/v1/topics/t")]
    public void Who_keeps_its_token_is_told_where_the_leader_is(string? name, string? contentType, string path) =>
        Assert.False(ForwardRule.IsForwarded(Ask(name, contentType, path)));

    [Fact]
    public void Without_a_token_there_is_nothing_to_lose()
    {
        HttpRequest request = Ask("curl/8.14.1", Json, Messages);
        request.Headers.Authorization = default;
        Assert.False(ForwardRule.IsForwarded(request));
    }

    [Theory]
    [InlineData(Messages, true)]
    [InlineData("/send", false)]
    public void A_page_would_lose_its_name_where_it_does_not_go_itself(string path, bool isForwarded)
    {
        HttpRequest request = Ask("Mozilla/5.0", Json, path);
        request.Headers.Authorization = default;
        request.Headers.Origin = "http://localhost:5173";
        Assert.Equal(isForwarded, ForwardRule.IsForwarded(request));
    }

    [Fact]
    public void Nothing_is_passed_on_twice()
    {
        HttpRequest request = Ask("curl/8.14.1", Json, Messages);
        request.Headers[RouteHeaders.ForwardedBy] = "n2";
        Assert.False(ForwardRule.IsForwarded(request));
    }

    private static HttpRequest Ask(string? name, string? contentType, string path)
    {
        HttpRequest request = new DefaultHttpContext().Request;
        request.Method = "POST";
        request.Path = path;
        request.ContentType = contentType;
        request.Headers.UserAgent = name;
        request.Headers.Authorization = "Bearer wiber_token";
        return request;
    }
}
