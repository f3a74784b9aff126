using System.Net;
using System.Net.Sockets;
using System.Text;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.NodeTests.Peers;

/// <summary>
/// The other end of a node's streams, on raw sockets. Its calls block, so that a busy thread pool cannot make it look silent.
/// </summary>
internal sealed class FakePeer : IDisposable
{
    private const int TimeoutMs = 60_000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly List<IDisposable> _connections = [];
    private readonly Queue<Stream> _requests = new();
    private readonly Queue<Stream> _controlRequests = new();

    public FakePeer()
    {
        _listener.Start();
        Address = new NodeEndpoints(new Uri($"http://{_listener.LocalEndpoint}"), null);
    }

    public NodeId Id { get; } = new($"peer-{Guid.NewGuid():N}", 2);

    public NodeEndpoints Address { get; }

    /// <summary>Whether the node has opened a connection that <see cref="Accept"/> has not returned yet. A control stream does not count.</summary>
    public bool HasConnection => HasArrived(_requests);

    public bool HasControlConnection => HasArrived(_controlRequests);

    public static byte[] Frame(RaftMessage message, ushort version = MessageVersion.Newest)
    {
        byte[] frame = new byte[PeerFrame.HeaderBytes];
        PeerFrame.WriteHeader(frame, message, PeerProtocol.Group, payloadBytes: 0, version);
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

    public PeerHello HelloTo(string cluster, NodeId node) => new(cluster, PeerProtocol.Group, Id, Address, node);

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
        Repeat(() => { }, until: () => HasConnection);
        return _requests.Dequeue();
    }

    /// <summary>Waits for the node's next connection, and accepts its stream.</summary>
    public Stream AcceptLink() => Continue(Accept());

    public Stream AcceptControl() => Continue(_controlRequests.Dequeue());

    /// <summary>Rejects new connections; the open ones stay open.</summary>
    public void StopListening() => _listener.Stop();

    public void Dispose()
    {
        _connections.ForEach(connection => connection.Dispose());
        _listener.Dispose();
    }

    private static Stream Continue(Stream stream)
    {
        stream.Write("HTTP/1.1 100 Continue\r\n\r\n"u8);
        return stream;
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

    private bool HasArrived(Queue<Stream> wanted)
    {
        while (wanted.Count == 0 && _listener.Pending())
        {
            NetworkStream stream = Keep(_listener.AcceptTcpClient());
            try
            {
                (ReadHead(stream).Contains(PeerProtocol.ControlPath, StringComparison.Ordinal) ? _controlRequests : _requests).Enqueue(stream);
            }
            catch (IOException)
            {
                // The node has abandoned the connection before its request.
            }
        }

        return wanted.Count > 0;
    }

    private NetworkStream Keep(TcpClient client)
    {
        _connections.Add(client);
        client.NoDelay = true;
        client.ReceiveTimeout = TimeoutMs;
        return client.GetStream();
    }
}
