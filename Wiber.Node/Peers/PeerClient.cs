using System.Globalization;
using System.Security.Authentication;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>Asks other nodes the plain questions of the peer RPC.</summary>
internal sealed partial class PeerClient : IDisposable
{
    private const int AnswerBytesMax = 256 * 1024;

    /// <summary>Long enough for the leader to ask the one who asks it, and to commit a change.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Covers a TLS handshake, which is slow in a process that has just started.</summary>
    private static readonly TimeSpan IdentityTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan TimeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(5);

    private readonly HttpClient _http;
    private readonly PeerConnector _connector;
    private readonly PeerSecret? _secret;

    /// <param name="self">This node.</param>
    /// <param name="address">Where it is reached itself.</param>
    /// <param name="isolation">Whom it is cut off from.</param>
    /// <param name="connector">Opens the connections.</param>
    /// <param name="secret">The peer secret; null if the cluster has none.</param>
    public PeerClient(NodeId self, NodeEndpoints address, PeerIsolation isolation, PeerConnector connector, PeerSecret? secret)
    {
        _connector = connector;
        _secret = secret;
        var handler = new OwnerHandler(provesOwner => connector.CreateHandler(IdleTimeout, provesOwner));
        _http = new HttpClient(new MembershipClaimHandler(() => Claim(), new IsolatedHttpHandler(isolation, handler)))
        {
            MaxResponseContentBufferSize = AnswerBytesMax,
            Timeout = AnswerTimeout,
        };
        _http.DefaultRequestHeaders.Add(PeerProtocol.FromHeader, self.Value);
        address.WriteTo(_http.DefaultRequestHeaders);
    }

    /// <summary>Returns the claim that this node sends with each request.</summary>
    public Func<MembershipClaim?> Claim { get; init; } = () => null;

    /// <summary>Asks who is at an address.</summary>
    /// <exception cref="PeerAnswerException">Nobody answers there in time, or something that is no node of this kind.</exception>
    public async Task<PeerIdentity> GetIdentityAsync(Uri peer, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(IdentityTimeout + _connector.LookupTime);
        try
        {
            using HttpResponseMessage response = await SendAsync(
                HttpMethod.Get, new Uri(peer, PeerProtocol.IdentityPath), null, timeout.Token);
            if (response.StatusCode == System.Net.HttpStatusCode.Gone)
            {
                // A node that rejects this one as retired sends its identity as the evidence.
                response.StatusCode = System.Net.HttpStatusCode.OK;
            }

            return await ReadAsync(response, PeerJsonContext.Default.PeerIdentity, timeout.Token);
        }
        catch (Exception exception) when (IsFailure(exception, cancellationToken))
        {
            throw Failed(peer, exception);
        }
    }

    /// <summary>Asks what a node's clocks say.</summary>
    /// <returns>Its answer, and this node's monotonic clock right before the question and right after the answer.</returns>
    /// <exception cref="PeerAnswerException">Nobody answers there in time, or something that is no node of this kind.</exception>
    public async Task<(PeerTime Answer, long SentUs, long ReceivedUs)> ExchangeTimeAsync(
        Uri peer, IClockSource clock, bool hasWallJumped, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(TimeTimeout + _connector.LookupTime);
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(peer, PeerProtocol.TimePath));
            _secret?.WriteTo(request);
            if (hasWallJumped)
            {
                request.Headers.Add(PeerProtocol.WallJumpHeader, "1");
            }

            long sentUs = clock.MonotonicUs;
            using HttpResponseMessage response = await _http.SendAsync(request, timeout.Token);
            long receivedUs = clock.MonotonicUs;
            return (await ReadAsync(response, PeerJsonContext.Default.PeerTime, timeout.Token), sentUs, receivedUs);
        }
        catch (Exception exception) when (IsFailure(exception, cancellationToken))
        {
            throw Failed(peer, exception);
        }
    }

    /// <summary>Asks the leader to take this node in again under its name; returns when that is committed.</summary>
    /// <returns>False if the name belongs to another node, so that a retry is pointless.</returns>
    /// <exception cref="PeerAnswerException">It was refused, or not confirmed in time.</exception>
    public async Task<bool> TryJoinAsync(Uri leader, JoinRequest request, CancellationToken cancellationToken)
    {
        try
        {
            using HttpResponseMessage response = await SendAsync(
                HttpMethod.Post,
                new Uri(leader, PeerProtocol.JoinPath),
                JsonContent.Create(request, PeerJsonContext.Default.JoinRequest),
                cancellationToken);
            if (!response.IsSuccessStatusCode && response.StatusCode != System.Net.HttpStatusCode.Gone)
            {
                throw new PeerAnswerException(await response.Content.ReadAsStringAsync(cancellationToken));
            }

            return response.IsSuccessStatusCode;
        }
        catch (Exception exception) when (IsFailure(exception, cancellationToken))
        {
            throw Failed(leader, exception);
        }
    }

    /// <summary>Asks the leader for ids for producers.</summary>
    /// <exception cref="PeerAnswerException">It gives none: it may lead no more.</exception>
    public Task<ProducerIdBlock> ReserveProducerIdsAsync(Uri leader, CancellationToken cancellationToken) =>
        AskAsync(HttpMethod.Post, new Uri(leader, PeerProtocol.ProducerIdsPath), PeerJsonContext.Default.ProducerIdBlock, cancellationToken);

    /// <summary>Requests a node's free space.</summary>
    /// <exception cref="PeerAnswerException">The node did not respond in time, or the response is invalid.</exception>
    public Task<PeerDisk> GetDiskAsync(Uri peer, CancellationToken cancellationToken) =>
        AskAsync(HttpMethod.Get, new Uri(peer, PeerProtocol.DiskPath), PeerJsonContext.Default.PeerDisk, cancellationToken);

    /// <summary>Requests a page of archived messages.</summary>
    /// <exception cref="PeerAnswerException">The node is unreachable, or cannot serve the request.</exception>
    public async Task<byte[]> FetchArchiveAsync(
        Uri peer, NodeId id, byte[] body, int bytesMax, ReceiveRate rate, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(peer, PeerProtocol.ArchivePath));
        request.Content = new ByteArrayContent(body);
        request.Headers.Add(PeerProtocol.ToDiskHeader, id.Disk.ToString(CultureInfo.InvariantCulture));
        return await ExchangeBytesAsync(request, bytesMax, rate, cancellationToken);
    }

    /// <summary>Forwards a Kafka request with its client's token, and returns the body of the response.</summary>
    /// <exception cref="PeerAnswerException">The node is unreachable, or cannot serve the request.</exception>
    public async Task<byte[]> ForwardKafkaAsync(
        Uri leader, ReadOnlyMemory<byte> body, string? token, int bytesMax, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(leader, PeerProtocol.KafkaPath));
        request.Content = new ReadOnlyMemoryContent(body);
        if (token is not null)
        {
            request.Headers.TryAddWithoutValidation(PeerProtocol.ClientTokenHeader, token);
        }

        return await ExchangeBytesAsync(request, bytesMax, rate: null, cancellationToken);
    }

    /// <summary>Sends this node's copy of the injected faults.</summary>
    /// <exception cref="PeerAnswerException">The node is unreachable, or has rejected it.</exception>
    public async Task PushFaultsAsync(Uri peer, byte[] body, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(peer, PeerProtocol.FaultsPath));
        request.Content = new ByteArrayContent(body);
        await ExchangeBytesAsync(request, bytesMax: 0, rate: null, cancellationToken);
    }

    public void Dispose() => _http.Dispose();

    private async Task<T> AskAsync<T>(HttpMethod method, Uri uri, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        try
        {
            using HttpResponseMessage response = await SendAsync(method, uri, null, cancellationToken);
            return await ReadAsync(response, type, cancellationToken);
        }
        catch (Exception exception) when (IsFailure(exception, cancellationToken))
        {
            throw Failed(uri, exception);
        }
    }

    private async Task<byte[]> ExchangeBytesAsync(
        HttpRequestMessage request, int bytesMax, ReceiveRate? rate, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _secret?.WriteTo(request);
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
            byte[] body = response.EnsureSuccessStatusCode().Content.Headers.ContentLength is { } length && length <= bytesMax
                ? new byte[length]
                : throw new HttpRequestException($"the response has no length, or exceeds the limit of {bytesMax} bytes");
            Stream stream = await response.Content.ReadAsStreamAsync(timeout.Token);
            for (int read = 0; read < body.Length;)
            {
                // The timeout restarts with every read, so it does not depend on the size of the body.
                timeout.CancelAfter(AnswerTimeout);
                int bytes = await stream.ReadAtLeastAsync(body.AsMemory(read), 1, cancellationToken: timeout.Token);
                rate?.Add(bytes, Environment.TickCount64);
                read += bytes;
            }

            return body;
        }
        catch (Exception exception) when (IsFailure(exception, cancellationToken))
        {
            throw Failed(request.RequestUri!, exception);
        }
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, Uri uri, HttpContent? content, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, uri) { Content = content };
        _secret?.WriteTo(request);
        return await _http.SendAsync(request, cancellationToken);
    }

    private static async Task<T> ReadAsync<T>(
        HttpResponseMessage response, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        response.IsSuccessStatusCode
            ? await response.Content.ReadFromJsonAsync(type, cancellationToken) ?? throw new JsonException(
                "the peer node returned JSON null instead of an object")
            : throw new HttpRequestException($"the peer node returned HTTP status {(int)response.StatusCode}", null, response.StatusCode);

    private static bool IsFailure(Exception exception, CancellationToken cancellationToken) =>
        exception is not PeerAnswerException && TransportError.IsFailedTry(exception, cancellationToken);

    private static PeerAnswerException Failed(Uri peer, Exception exception)
    {
        // What is wrong with a certificate, only the inner one says.
        Exception cause = exception.InnerException as AuthenticationException ?? exception;
        string detail = cause is OperationCanceledException ? " in time" : $": {cause.Message}";
        return new PeerAnswerException($"no node responded at {peer.Authority}{detail}", exception);
    }
}

/// <summary>A node could not be asked, or refused; the message says why.</summary>
internal sealed class PeerAnswerException(string message, Exception? innerException = null) : Exception(message, innerException);
