using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Wiber.KafkaTests;

/// <summary>
/// A read-only broker with one partition whose records have arbitrary offsets, as after compaction. Wiber's Kafka port cannot
/// create a gap
/// of billions of offsets, and librdkafka's mock cluster has no controller for admin requests. The value of each record is its
/// offset.
/// </summary>
internal sealed class SparseBroker : IDisposable
{
    public const string Topic = "sparse";

    /// <summary>A second topic, whose only partition has no leader.</summary>
    public const string OfflineTopic = "leaderless";

    private const int RecordsPerFetch = 5_000;
    private const short Fetch = 1;
    private const short ListOffsets = 2;
    private const short Metadata = 3;
    private const short ApiVersions = 18;

    /// <summary>Includes Produce, from whose version clients infer the record format.</summary>
    private static readonly (short Key, short Version)[] Versions =
        [(0, 3), (Fetch, 4), (ListOffsets, 2), (Metadata, 4), (ApiVersions, 3)];

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly long[] _offsets;

    public SparseBroker(IEnumerable<long> offsets)
    {
        _offsets = [.. offsets];
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Address => $"{_listener.LocalEndpoint}";

    private long End => _offsets[^1] + 1;

    public void Dispose() => _listener.Dispose();

    private static byte[] Int16(int value) => Int64(value)[^sizeof(short)..];

    private static byte[] Int32(int value) => Int64(value)[^sizeof(int)..];

    private static byte[] Int64(long value) => BitConverter.GetBytes(IPAddress.HostToNetworkOrder(value));

    private static byte[] Text(string text) => [.. Int16(text.Length), .. Encoding.ASCII.GetBytes(text)];

    private static byte[] Sized(byte[] bytes) => [.. Int32(bytes.Length), .. bytes];

    private static byte[] Describe(string topic)
    {
        const short LeaderNotAvailable = 5;
        (int error, int leader) = topic == Topic ? (0, 1) : (LeaderNotAvailable, -1);
        byte[] replicas = [.. Int32(1), .. Int32(1)];
        return [.. Int16(0), .. Text(topic), 0, .. Int32(1), .. Int16(error), .. Int32(0), .. Int32(leader), .. replicas,
            .. replicas];
    }

    /// <summary>A batch of one record. Its CRC is 0, which librdkafka does not check by default.</summary>
    private static byte[] Batch(long offset)
    {
        byte[] value = Encoding.ASCII.GetBytes($"{offset}");
        byte[] record = [0, 0, 0, 1, (byte)(2 * value.Length), .. value, 0];
        byte[] header = [.. Int32(0), 2, .. Int32(0), .. Int16(0), .. Int32(0), .. Int64(1), .. Int64(1), .. Int64(-1),
            .. Int16(-1), .. Int32(-1)];
        return [.. Int64(offset), .. Sized([.. header, .. Int32(1), (byte)(2 * record.Length), .. record])];
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ServeAsync(await _listener.AcceptSocketAsync());
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The broker was disposed.
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        byte[] size = new byte[sizeof(int)];
        while (await stream.ReadAtLeastAsync(size, size.Length, throwOnEndOfStream: false) == size.Length)
        {
            byte[] request = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
            await stream.ReadExactlyAsync(request);
            await stream.WriteAsync(Sized([.. request[4..8], .. await RespondAsync(request)]));
        }
    }

    /// <summary>
    /// With one partition, the offset or timestamp that a request asks for is at a fixed distance from its end.
    /// </summary>
    private async Task<byte[]> RespondAsync(byte[] request)
    {
        byte[] partition = [.. Int32(0), .. Int32(1), .. Text(Topic), .. Int32(1), .. Int32(0), .. Int16(0)];
        switch (BinaryPrimitives.ReadInt16BigEndian(request))
        {
            case ApiVersions:
                byte[] versions =
                    [.. Versions.SelectMany(each => (byte[])[.. Int16(each.Key), .. Int16(0), .. Int16(each.Version), 0])];
                return [.. Int16(0), (byte)(Versions.Length + 1), .. versions, .. Int32(0), 0];
            case Metadata:
                byte[] broker =
                    [.. Int32(1), .. Text("127.0.0.1"), .. Int32(((IPEndPoint)_listener.LocalEndpoint).Port), .. Int16(-1)];
                string[] all = [Topic, OfflineTopic];
                string[] topics = all.FirstOrDefault(Encoding.ASCII.GetString(request).Contains) is { } named ? [named] : all;

                // librdkafka sizes its parse buffer by the length of the response.
                byte[] cluster = [.. Text(new string('c', 800)), .. Int32(1)];
                return [.. Int32(0), .. Int32(1), .. broker, .. cluster, .. Int32(topics.Length), .. topics.SelectMany(Describe)];
            case ListOffsets:
                return [.. partition, .. Int64(-1),
                    .. Int64(BinaryPrimitives.ReadInt64BigEndian(request.AsSpan(^8)) == -1 ? End : 0)];
            default:
                long from = BinaryPrimitives.ReadInt64BigEndian(request.AsSpan(^12));
                byte[] batches = [.. _offsets.Where(each => each >= from).Take(RecordsPerFetch).SelectMany(Batch)];
                await Task.Delay(batches.Length == 0 ? 20 : 0);
                return [.. partition, .. Int64(End), .. Int64(End), .. Int32(0), .. Sized(batches)];
        }
    }
}
