using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Wiber.Testing.Networks;

/// <summary>The DNS server of a <see cref="NodeNetwork"/>. It serves A records over UDP (RFC 1035) and forwards nothing.</summary>
public sealed class NameServer : IDisposable
{
    private const int Port = 53;
    private const int HeaderBytes = 12;
    private const byte TypeA = 1;
    private const byte NoSuchName = 3;

    private readonly ConcurrentDictionary<string, IPAddress> _records = new(StringComparer.OrdinalIgnoreCase);
    private readonly UdpClient _socket;

    internal NameServer(IPAddress address)
    {
        _socket = new UdpClient(new IPEndPoint(address, Port));
        _ = ServeAsync();
    }

    /// <summary>How long each response is delayed.</summary>
    public TimeSpan Delay { get; set; }

    public void Set(string name, IPAddress address) => _records[name] = address;

    /// <summary>Returns the address of a name that has a record.</summary>
    public IPAddress Resolve(string name) => _records[name];

    public void Remove(string name) => _records.TryRemove(name, out _);

    public void Dispose() => _socket.Dispose();

    private async Task ServeAsync()
    {
        try
        {
            while (true)
            {
                _ = RespondAsync(await _socket.ReceiveAsync());
            }
        }
        catch (Exception exception) when (exception is ObjectDisposedException or SocketException)
        {
            // The server was disposed.
        }
    }

    private async Task RespondAsync(UdpReceiveResult query)
    {
        await Task.Delay(Delay);
        await _socket.SendAsync(CreateResponse(query.Buffer), query.RemoteEndPoint);
    }

    private byte[] CreateResponse(byte[] query)
    {
        var labels = new List<string>();
        int end = HeaderBytes;
        for (; query[end] > 0; end += query[end] + 1)
        {
            labels.Add(Encoding.ASCII.GetString(query, end + 1, query[end]));
        }

        IPAddress? address = _records.GetValueOrDefault(string.Join('.', labels));
        bool hasRecord = address is not null && query[end + 2] == TypeA;

        // The record refers to the name in the question, has class IN, and must not be cached.
        byte[] record = hasRecord ? [0xC0, HeaderBytes, 0, TypeA, 0, 1, 0, 0, 0, 0, 0, 4, .. address!.GetAddressBytes()] : [];
        byte status = address is null ? NoSuchName : (byte)0;
        byte[] header = [query[0], query[1], 0x85, (byte)(0x80 | status), 0, 1, 0, (byte)(hasRecord ? 1 : 0), 0, 0, 0, 0];
        return [.. header, .. query[HeaderBytes..(end + 5)], .. record];
    }
}
