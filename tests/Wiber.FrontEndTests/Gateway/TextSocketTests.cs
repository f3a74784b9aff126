using System.Net.WebSockets;
using Wiber.Gateway.Sockets;

namespace Wiber.FrontEndTests.Gateway;

/// <summary>Goal: the send timeout and the keep-alive do not depend on the size of a message.</summary>
public sealed class TextSocketTests
{
    [Fact]
    public async Task A_large_message_is_sent_in_fragments()
    {
        using var wire = new MemoryStream();
        using var sender = new TextSocket(WebSocket.CreateFromStream(wire, new WebSocketCreationOptions { IsServer = true }));
        await sender.SendAsync(new byte[100_000], CancellationToken.None);
        using var receiver = WebSocket.CreateFromStream(new MemoryStream(wire.ToArray()), new WebSocketCreationOptions());

        List<int> sizes = [];
        for (bool isComplete = false; !isComplete;)
        {
            WebSocketReceiveResult result = await receiver.ReceiveAsync(new ArraySegment<byte>(new byte[200_000]), CancellationToken.None);
            sizes.Add(result.Count);
            isComplete = result.EndOfMessage;
        }

        Assert.Equal(100_000, sizes.Sum());
        Assert.InRange(sizes.Max(), 1, 64 * 1024);
    }
}
