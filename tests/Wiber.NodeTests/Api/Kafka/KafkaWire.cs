using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>A connection to a node's Kafka port that sends requests as they are, without the checks of a client library.</summary>
internal sealed class KafkaWire : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TcpClient _connection = new() { NoDelay = true };

    private NetworkStream Stream => field ??= _connection.GetStream();

    /// <summary>Connects once the node serves Kafka clients, and logs in if a token is given.</summary>
    public static async Task<KafkaWire> ConnectAsync(SingleNode node, string? token = null)
    {
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion >= ClusterVersion.Kafka), "the node to serve Kafka clients");
        var wire = new KafkaWire();
        await wire._connection.ConnectAsync(node.Get<NodeConfig>().Host, node.Get<NodeConfig>().KafkaPort!.Value);
        if (token is not null)
        {
            var login = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes($"\0test\0{token}") };
            Assert.Equal(0, (await wire.CallAsync<SaslAuthenticateResponse>(SaslAuthenticateRequest.ApiKey, 1, login.Write)).ErrorCode);
        }

        return wire;
    }

    /// <summary>Sends a request and returns its response.</summary>
    public async Task<TResponse> CallAsync<TResponse>(short key, short version, Action<KafkaWriter, short> write)
        where TResponse : IKafkaMessage<TResponse>
    {
        await SendAsync(key, version, write);
        byte[]? frame = await ReceiveAsync();
        Assert.True(frame is not null, $"the node closed the connection after {KafkaApis.NameOf(key)}");
        return Decode<TResponse>(key, version, frame);
    }

    public async Task SendAsync(short key, short version, Action<KafkaWriter, short> write)
    {
        var writer = new KafkaWriter();
        writer.WriteInt32(0);
        new KafkaRequestHeader(key, version, 1, "test").Write(writer);
        write(writer, version);
        byte[] frame = writer.Written.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(frame, frame.Length - sizeof(int));
        await Stream.WriteAsync(frame);
    }

    /// <summary>Sends a frame without a request header.</summary>
    public async Task SendBareAsync(byte[] message)
    {
        byte[] frame = [0, 0, 0, 0, .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame, message.Length);
        await Stream.WriteAsync(frame);
    }

    /// <summary>Returns the next response without its size, or null if the node closed the connection.</summary>
    public async Task<byte[]?> ReceiveAsync()
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            byte[] size = new byte[sizeof(int)];
            await Stream.ReadExactlyAsync(size, timeout.Token);
            byte[] frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
            await Stream.ReadExactlyAsync(frame, timeout.Token);
            return frame;
        }
        catch (IOException)
        {
            return null;
        }
    }

    public static TResponse Decode<TResponse>(short key, short version, byte[] frame)
        where TResponse : IKafkaMessage<TResponse>
    {
        var reader = new KafkaReader(frame);
        reader.ReadInt32();
        if (key != ApiVersionsRequest.ApiKey && KafkaApis.IsFlexible(key, version))
        {
            reader.SkipTags();
        }

        return TResponse.Read(ref reader, version);
    }

    public void Dispose() => _connection.Dispose();
}
