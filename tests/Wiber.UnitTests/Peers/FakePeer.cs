using System.Net;
using System.Net.Sockets;
using System.Text;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Peers;

/// <summary>
/// The other end of a node's streams, on raw sockets. Its calls block, so that a busy thread pool cannot make it look silent.
/// </summary>
internal sealed class FakePeer : IDisposable
{
    private const int TimeoutMs = 60_000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly List<IDisposable> _connections = [];

    public FakePeer()
    {
        _listener.Start();
        Address = new NodeAddress(new Uri($"http://{_listener.LocalEndpoint}"), null);
    }

    public NodeId Id { get; } = new($"peer-{Guid.NewGuid():N}", 2);

    public NodeAddress Address { get; }

    /// <summary>Whether the node has opened a connection that <see cref="Accept"/> has not returned yet.</summary>
    public bool HasConnection => _listener.Pending();

    public static byte[] Frame(RaftMessage message)
    {
        byte[] frame = new byte[PeerFrame.HeaderBytes];
        PeerFrame.WriteHeader(frame, message, PeerProtocol.Group, payloadBytes: 0);
        return frame;
    }

    public static RaftMessage Read(Stream link)
    {
        byte[] frame = new byte[PeerFrame.HeaderBytes];
        link.ReadExactly(frame);
        return PeerFrame.Read(frame, Memory<byte>.Empty, PeerProtocol.Group);
    }

    /// <summary>Repeats a step at short intervals until a condition holds.</summary>
    public static void Repeat(Action step, Func<bool> until)
    {
        long deadline = Environment.TickCount64 + TimeoutMs;
        while (!until())
        {
            Assert.True(Environment.TickCount64 < deadline, "the condition did not hold in time");
            step();
            Thread.Sleep(10);
        }
    }

    public PeerHello HelloTo(string cluster, NodeId node, bool sendsPings) =>
        new(cluster, PeerProtocol.Group, Id, Address, node) { SendsPings = sendsPings };

    /// <summary>Opens a stream to a node.</summary>
    public Stream Connect(Uri node, PeerHello hello)
    {
        using var request = new HttpRequestMessage();
        hello.WriteTo(request);
        string headers = string.Concat(request.Headers.NonValidated.Select(header => $"{header.Key}: {header.Value}\r\n"));
        NetworkStream stream = Keep(new TcpClient(node.Host, node.Port));
        stream.Write(Encoding.ASCII.GetBytes($"POST {PeerProtocol.StreamPath} HTTP/1.1\r\nExpect: 100-continue\r\n{headers}\r\n"));
        Assert.StartsWith("HTTP/1.1 100", ReadHead(stream), StringComparison.Ordinal);
        return stream;
    }

    /// <summary>Waits for the node's next connection, reads the head of its request, and sends no response.</summary>
    public Stream Accept()
    {
        Assert.True(_listener.Server.Poll(TimeSpan.FromMilliseconds(TimeoutMs), SelectMode.SelectRead), "the node did not connect");
        NetworkStream stream = Keep(_listener.AcceptTcpClient());
        ReadHead(stream);
        return stream;
    }

    /// <summary>Waits for the node's next connection, and accepts its stream.</summary>
    public Stream AcceptLink()
    {
        Stream stream = Accept();
        stream.Write("HTTP/1.1 100 Continue\r\n\r\n"u8);
        return stream;
    }

    /// <summary>Rejects new connections; the open ones stay open.</summary>
    public void StopListening() => _listener.Stop();

    public void Dispose()
    {
        _connections.ForEach(connection => connection.Dispose());
        _listener.Dispose();
    }

    private static string ReadHead(Stream stream)
    {
        var head = new StringBuilder();
        byte[] next = new byte[1];
        while (head is not [.., '\r', '\n', '\r', '\n'])
        {
            stream.ReadExactly(next);
            head.Append((char)next[0]);
        }

        return head.ToString();
    }

    private NetworkStream Keep(TcpClient client)
    {
        _connections.Add(client);
        client.NoDelay = true;
        client.ReceiveTimeout = TimeoutMs;
        return client.GetStream();
    }
}
