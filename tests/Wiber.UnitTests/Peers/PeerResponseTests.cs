using System.Text;
using Wiber.Node.Peers;

namespace Wiber.UnitTests.Peers;

public sealed class PeerResponseTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(16_384)]
    [InlineData(16_385)]
    [InlineData(200_000)]
    public void The_body_follows_its_length(int bytes)
    {
        string body = new Random(1).GetHexString(bytes);
        using var connection = new MemoryStream();
        using var response = new PeerResponse();
        response.Headers.ContentLength = 1;

        response.Content.Write(Encoding.ASCII.GetBytes(body));
        Assert.Equal(bytes > 0, response.HasStarted);
        response.Send(connection, isLast: false);

        Assert.Equal($"HTTP/1.1 200 OK\r\nContent-Length: {bytes}\r\n\r\n{body}", Encoding.ASCII.GetString(connection.ToArray()));
    }

    [Fact]
    public void A_last_response_without_content_has_no_length_and_announces_the_close()
    {
        using var connection = new MemoryStream();
        using var response = new PeerResponse { StatusCode = 204 };

        response.Send(connection, isLast: true);

        Assert.Equal("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n", Encoding.ASCII.GetString(connection.ToArray()));
    }

    [Fact]
    public void A_large_body_is_allocated_at_most_once()
    {
        const int Blocks = 100;
        byte[] block = new byte[30_000];
        long before = GC.GetAllocatedBytesForCurrentThread();

        using var response = new PeerResponse();
        for (int count = 0; count < Blocks; count++)
        {
            response.Content.Write(block);
        }

        response.Send(Stream.Null, isLast: false);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1.2 * Blocks * block.Length);
    }
}
