using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Platform.Security.Accounts;
using Wiber.Protocol.Security;

namespace Wiber.Node.Peers;

/// <summary>
/// A connection from another node, and the thread that serves it: requests, each answered before the next one is read, and behind
/// the one that begins a stream its frames.
/// </summary>
internal sealed class PeerConnection(Socket socket, PeerServerOptions options, ILogger logger, CancellationToken stopping)
    : IHttpRequestLifetimeFeature
{
    /// <summary>A handshake, or a request that has begun, must be there within this time.</summary>
    private const int RequestTimeoutMs = 10_000;

    /// <summary>A connection that nothing is asked on is closed after this time; longer than nodes keep theirs.</summary>
    private const int IdleTimeoutMs = 120_000;

    /// <summary>How long a node that was refused may go on sending: it would see a broken connection instead of the answer.</summary>
    private const int LingerMs = 1_000;

    private const long LingerBytesMax = 1024 * 1024;

    private volatile bool _isAborted;
    private PeerHello? _hello;
    private AccountRejection? _rejection;

    /// <summary>Called when the connection has ended.</summary>
    public Action OnEnded { get; set; } = () => { };

    CancellationToken IHttpRequestLifetimeFeature.RequestAborted { get; set; } = stopping;

    /// <summary>Breaks the connection; whoever waits for it goes on.</summary>
    public void Abort()
    {
        _isAborted = true;
        socket.Dispose();
    }

    /// <summary>Serves the connection to its end.</summary>
    public void Run()
    {
        Stream? connection = null;
        try
        {
            _rejection = options.Accounts?.Check(socket.RemoteEndPoint, socket.LocalEndPoint);
            socket.NoDelay = true;

            // The caller times the progress of a response. A send blocks until much of the socket's buffer has drained.
            socket.SendTimeout = IdleTimeoutMs;
            connection = OpenStream();
            Authenticate(connection);
            if (ServeRequests(connection) is { } stream)
            {
                options.Streams!.Serve(stream);
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException or ObjectDisposedException or AuthenticationException)
        {
            // Who called has gone, or was no node; what is wrong with its certificate was said.
        }
        catch (OperationCanceledException) when (((IHttpRequestLifetimeFeature)this).RequestAborted.IsCancellationRequested)
        {
            // The server has stopped during a request, as it does at the end of a recovery.
        }
#pragma warning disable CA1031 // A thread's exception would end the process, and this one is of one caller.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            logger.LogError(exception, "a connection from another node failed");
        }

        if (_hello is not null)
        {
            options.Streams!.Forget(_hello);
        }

        End(connection);
    }

    /// <summary>Responds to requests until one starts a stream. Returns null if none does.</summary>
    private PeerStream? ServeRequests(Stream stream)
    {
        var input = new PeerInput(stream);
        while (true)
        {
            socket.ReceiveTimeout = IdleTimeoutMs;
            if (input.Waiting.IsEmpty && !input.TryFill())
            {
                return null;
            }

            var context = new DefaultHttpContext(new FeatureCollection());
            using var response = new PeerResponse();
            bool isLast = true;
            try
            {
                using Timer slow = AbortLater();
                if (PeerRequest.ReadHead(input) is not { } request)
                {
                    return null;
                }

                Describe(context, request, response, stream);
                if (!PeerEndpoint.IsStream(request))
                {
                    PeerRequest.ReadBody(request, input);
                    isLast = request.Headers.Connection == "close";
                }
            }
            catch (BadHttpRequestException exception)
            {
                PeerResponse.Reject(stream, exception);
                Linger(input);
                return null;
            }

            Handle(context);
            _hello = context.Features.Get<PeerHello>();
            if (_isAborted)
            {
                return null;
            }

            if (_hello is { } hello)
            {
                PeerLiveness liveness = options.Streams!.Liveness;
                socket.ReceiveTimeout = (int)liveness.SilenceTimeout.TotalMilliseconds;
                return new PeerStream(hello, input, this, context.Request.Headers.Expect.Count > 0 ? stream : null, liveness.Time);
            }

            response.Send(stream, isLast);
            if (isLast)
            {
                Linger(input);
                return null;
            }
        }
    }

    private Stream OpenStream()
    {
        var plain = new ThrottledStream(new NetworkStream(socket), options.Streams?.Isolation ?? new PeerIsolation());
        return options.Tls is null ? plain : new SslStream(plain);
    }

    private void Authenticate(Stream connection)
    {
        if (connection is SslStream encrypted)
        {
            using Timer slow = AbortLater();
            encrypted.AuthenticateAsServer(options.Tls!.CreatePeerOptions());
        }
    }

    private void Handle(HttpContext context)
    {
        string? ownerStep = context.Request.Headers[OwnerProof.Header];
        if (_rejection?.Challenge is { } challenge)
        {
            context.Response.Headers[OwnerProof.Header] = challenge.Respond(ownerStep);
            _rejection = challenge.IsMet ? null : _rejection;
        }

        // The steps of a proof are HEAD requests, whose responses must have no body.
        if (ownerStep is null)
        {
            Task handling = _rejection is null ? options.Requests(context) : PeerGate.RejectAsync(context, _rejection.Reason);
            handling.GetAwaiter().GetResult();
        }

        context.Features.GetRequiredFeature<IHttpResponseBodyFeature>().CompleteAsync().GetAwaiter().GetResult();
    }

    private void Describe(DefaultHttpContext context, HttpRequestFeature request, PeerResponse response, Stream stream)
    {
        IFeatureCollection features = context.Features;
        features.Set<IHttpRequestFeature>(request);
        features.Set<IHttpResponseFeature>(response);
        features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(response.Content));
        features.Set<IHttpRequestLifetimeFeature>(this);
        features.Set<IHttpConnectionFeature>(new HttpConnectionFeature
        {
            RemoteIpAddress = (socket.RemoteEndPoint as IPEndPoint)?.Address,
            LocalIpAddress = (socket.LocalEndPoint as IPEndPoint)?.Address,
        });
        features.Set<ITlsConnectionFeature>(
            new TlsConnectionFeature { ClientCertificate = (stream as SslStream)?.RemoteCertificate as X509Certificate2 });
    }

    private Timer AbortLater() => new(_ => Abort(), null, RequestTimeoutMs, Timeout.Infinite);

    private void Linger(PeerInput input)
    {
        using Timer slow = AbortLater();
        socket.Shutdown(SocketShutdown.Send);
        socket.ReceiveTimeout = LingerMs;
        for (long bytes = 0; bytes < LingerBytesMax && input.TryFill();)
        {
            bytes += input.Waiting.Length;
            input.Take(input.Waiting.Length);
        }
    }

    private void End(Stream? connection)
    {
        socket.Dispose();

        // The native TLS buffers would otherwise wait for a finalizer.
        connection?.Dispose();
        OnEnded();
    }
}
