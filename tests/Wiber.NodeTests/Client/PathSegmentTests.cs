using Wiber.Client;
using Wiber.Client.Api;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client;

/// <summary>A name that URL normalization would remove is rejected, so a request never reaches another route.</summary>
public sealed class PathSegmentTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("")]
    [InlineData(".")]
    [InlineData("..")]
    public async Task An_empty_or_dot_name_never_reaches_another_route(string name)
    {
        using var client = new WiberClient([node.Http.BaseAddress!]);
        (string Kind, Func<Task> Call)[] calls =
        [
            ("topic", () => client.DeleteTopicAsync(name)),
            ("group", () => client.DeleteGroupAsync(name)),
            ("member", () => client.LeaveGroupAsync("g", name, 1)),
            ("node", () => client.RemoveNodeAsync(name)),
        ];
        foreach ((string kind, Func<Task> call) in calls)
        {
            // Released clients throw this type for these two.
            if (name.Length == 0 && kind is "group" or "member")
            {
                Assert.Equal(kind, (await Assert.ThrowsAsync<ArgumentException>(call)).ParamName);
                continue;
            }

            WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(call);
            if (kind == "group")
            {
                // Any text is a group name, as in Kafka, so the request reaches the group's own route.
                Assert.Equal(WiberErrorCodes.UnknownGroup, error.Code);
                continue;
            }

            Assert.Equal(
                $"\"{name}\" is not a valid {kind} name; specify a name that is not empty, '.' or '..'",
                error.Detail);
        }
    }
}
