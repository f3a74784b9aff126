using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Wiber.Fixtures;
using Wiber.Node.Api.Connections;
using Wiber.Platform.Measuring;
using Wiber.Testing;

namespace Wiber.UnitTests.Api.Connections;

[Sleeps]
public sealed class ClientSocketTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly ResourceLimit _threads = new(1);
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public ValueTask InitializeAsync()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        _listener.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task All_that_comes_is_answered_in_order(bool hasThread)
    {
        _ = hasThread || _threads.TryTake();
        await using ClientSocket served = await OpenAsync();
        Task echo = EchoAsync(served.Transport);
        byte[] answer = new byte[1];
        for (int i = 0; i < 1_000; i++)
        {
            await _client.SendAsync(new[] { (byte)i });
            Assert.Equal(1, await ReceiveAsync(answer));
            Assert.Equal((byte)i, answer[0]);
        }

        _client.Shutdown(SocketShutdown.Send);
        await echo.WaitAsync(Deadline);
        Assert.Equal(0, await ReceiveAsync(answer));
    }

    [Fact]
    public async Task More_than_its_reader_takes_waits()
    {
        await using ClientSocket served = await OpenAsync();
        byte[] sent = new byte[8 * 1024 * 1024];
        new Random(1).NextBytes(sent);

        // Windows accepts a single send of any size at once.
        Task sending = Task.Run(() => sent.Chunk(64 * 1024).Sum(chunk => _client.Send(chunk)));
        await Task.WhenAny(sending, Task.Delay(200));
        Assert.False(sending.IsCompleted, "more was taken than anybody reads");

        byte[] read = new byte[sent.Length];
        await served.Transport.Input.AsStream(leaveOpen: true).ReadExactlyAsync(read).AsTask().WaitAsync(Deadline);
        await sending.WaitAsync(Deadline);
        Assert.Equal(sent, read);
    }

    [Fact]
    public async Task A_busy_client_gets_a_thread_and_gives_it_back_when_it_is_quiet()
    {
        await using ClientSocket served = await OpenAsync();
        Assert.Equal(0, _threads.Used);
        await TakeThreadAsync(served);
        await WaitForThreadsAsync(0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reader_hears_that_the_client_broke_off(bool hasThread)
    {
        await using ClientSocket served = await OpenAsync();
        if (hasThread)
        {
            await TakeThreadAsync(served);
        }

        _client.Close(timeout: 0);
        await Assert.ThrowsAsync<ConnectionResetException>(() => served.Transport.Input.ReadAsync().AsTask().WaitAsync(Deadline));
        var closed = new TaskCompletionSource();
        served.ConnectionClosed.Register(closed.SetResult);
        await closed.Task.WaitAsync(Deadline);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_abort_ends_both_sides(bool hasThread)
    {
        await using ClientSocket served = await OpenAsync();
        if (hasThread)
        {
            await TakeThreadAsync(served);
        }

        served.Abort(new ConnectionAbortedException("enough"));
        ConnectionAbortedException error = await Assert.ThrowsAsync<ConnectionAbortedException>(
            () => served.Transport.Input.ReadAsync().AsTask().WaitAsync(Deadline));
        Assert.Equal("enough", error.Message);
        await Assert.ThrowsAsync<SocketException>(() => ReceiveAsync(new byte[1]));
    }

    [UnixFact("Windows accepts a single send of any size at once")]
    public async Task Closing_resets_a_client_that_does_not_read_the_remaining_output()
    {
        ClientSocket served = await OpenAsync();
        served.Socket.SendBufferSize = 4 * 1024;
        served.Transport.Output.Write(new byte[8 * 1024 * 1024]);

        await served.DisposeAsync().AsTask().WaitAsync(Deadline);

        using var input = new NetworkStream(_client);
        await Assert.ThrowsAsync<IOException>(() => input.CopyToAsync(Stream.Null).WaitAsync(Deadline));
    }

    [Fact]
    public async Task What_is_lent_comes_behind_what_was_written_before()
    {
        await using ClientSocket served = await OpenAsync();
        byte[] content = new byte[8 * 1024 * 1024];
        new Random(1).NextBytes(content);
        served.Transport.Output.Write(content.AsSpan(0, 100));
        ValueTask<FlushResult> flush = Lend(served, content.AsMemory(100));
        byte[] read = new byte[content.Length];
        for (int bytes = 0; bytes < read.Length;)
        {
            bytes += await _client.ReceiveAsync(read.AsMemory(bytes), SocketFlags.None).AsTask().WaitAsync(Deadline);
        }

        Assert.False((await flush).IsCompleted);
        Assert.Equal(content, read);
    }

    [UnixFact("Windows accepts a single send of any size at once")]
    public async Task Nothing_is_sent_of_what_was_lent_and_taken_back()
    {
        await using ClientSocket served = await OpenAsync();
        byte[] content = new byte[64 * 1024 * 1024];
        ValueTask<FlushResult> flush = Lend(served, content);
        Assert.False(flush.IsCompleted, "a client that reads nothing took all");
        await served.TakeBackAsync().WaitAsync(Deadline);
        Assert.True((await flush).IsCompleted);
        Array.Fill(content, (byte)1);
        byte[] read = new byte[1024 * 1024];
        try
        {
            for (int bytes = 1; bytes > 0;)
            {
                bytes = await ReceiveAsync(read);
                Assert.False(read.AsSpan(0, bytes).Contains((byte)1));
            }
        }
        catch (SocketException)
        {
            // The connection was broken off, and with it what had not been read.
        }
    }

    private static ValueTask<FlushResult> Lend(ClientSocket served, ReadOnlyMemory<byte> content)
    {
        served.Lend(content);
        Memory<byte> room = served.Transport.Output.GetMemory(content.Length);
        Assert.Equal(content, room);
        served.Transport.Output.Advance(content.Length);
        return served.Transport.Output.FlushAsync();
    }

    private static async Task EchoAsync(IDuplexPipe transport)
    {
        while (true)
        {
            ReadResult read = await transport.Input.ReadAsync();
            foreach (ReadOnlyMemory<byte> part in read.Buffer)
            {
                transport.Output.Write(part.Span);
            }

            transport.Input.AdvanceTo(read.Buffer.End);
            await transport.Output.FlushAsync();
            if (read.IsCompleted)
            {
                await transport.Output.CompleteAsync();
                return;
            }
        }
    }

    private async Task<ClientSocket> OpenAsync()
    {
        await _client.ConnectAsync(_listener.LocalEndPoint!);
        var served = new ClientSocket(await _listener.AcceptAsync(), MemoryPool<byte>.Shared, _threads);
        served.Start();
        return served;
    }

    /// <summary>Sends until the client counts as busy.</summary>
    private async Task TakeThreadAsync(ClientSocket served)
    {
        long end = Environment.TickCount64 + (long)Deadline.TotalMilliseconds;
        while (_threads.Used == 0 && Environment.TickCount64 < end)
        {
            await _client.SendAsync(new byte[1]);
            ReadResult read = await served.Transport.Input.ReadAsync().AsTask().WaitAsync(Deadline);
            served.Transport.Input.AdvanceTo(read.Buffer.End);
        }

        Assert.Equal(1, _threads.Used);
    }

    private Task<int> ReceiveAsync(byte[] target) => _client.ReceiveAsync(target, SocketFlags.None).WaitAsync(Deadline);

    private async Task WaitForThreadsAsync(long used)
    {
        long end = Environment.TickCount64 + (long)Deadline.TotalMilliseconds;
        while (_threads.Used != used && Environment.TickCount64 < end)
        {
            await Task.Delay(10);
        }

        Assert.Equal(used, _threads.Used);
    }
}
