using Wiber.Node.Storage;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

public sealed class HangingDiskTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_busy_connection_responds_while_its_thread_waits_for_the_disk()
    {
        // Enough requests for the connection to get its own thread, which then writes the log itself.
        for (int i = 0; i < 60; i++)
        {
            await PublishAsync("leader");
        }

        node.Get<DiskDelay>().Milliseconds = 3_600_000;
        try
        {
            await PublishAsync("none").WaitAsync(TimeSpan.FromSeconds(20));
        }
        finally
        {
            node.Get<DiskDelay>().Milliseconds = 0;
        }
    }

    private async Task PublishAsync(string acks)
    {
        using HttpResponseMessage response = await node.Http.PostAsJsonAsync($"/v1/topics/t/messages?acks={acks}", new { payload = "m" });
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
