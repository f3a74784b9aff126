using System.IO.Pipelines;
using Wiber.Gateway;

namespace Wiber.FrontEndTests.Gateway;

public sealed class IdleReadTests
{
    [Fact]
    public async Task A_body_that_stops_arriving_fails_like_a_broken_connection()
    {
        var pipe = new Pipe();
        Stream body = pipe.Reader.AsStream();
        await pipe.Writer.WriteAsync("abc"u8.ToArray());
        byte[] buffer = new byte[10];

        Assert.Equal(3, await IdleRead.ReadAsync(body, buffer, IdleRead.Timeout, CancellationToken.None));
        await Assert.ThrowsAsync<IOException>(() => IdleRead.ReadAsync(body, buffer, TimeSpan.FromMilliseconds(10), CancellationToken.None)
            .AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
    }
}
