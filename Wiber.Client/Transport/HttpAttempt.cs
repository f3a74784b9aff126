using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>Sends the current attempt of a call over HTTP, and reports its events to the policy. Failures are outcomes.</summary>
/// <param name="driver">The client's policy.</param>
/// <param name="call">The call.</param>
/// <param name="speaker">What errors call the node; null for its address.</param>
internal sealed class HttpAttempt(PolicyDriver driver, Call call, string? speaker)
{
    private readonly StrongBox<SocketMeter?> _meter = new();
    private volatile TrackedContent? _body;

    public async Task<Attempt> SendAsync(HttpMessageInvoker pool, AuthenticationHeaderValue? token, CancellationToken cancellationToken)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        PendingRequest pending = driver.Begin(
            _ => call.CreateAttempt(), abandon, () => _body is { WasStarted: false } ? null : _meter.Value?.Read());
        try
        {
            using HttpRequestMessage message = call.Request.ToHttp(pending.Route.Address);
            pending.Route.AddHeaders((name, value) => message.Headers.TryAddWithoutValidation(name, value));
            message.Headers.Authorization = call.Request.IsVerification ? null : token;
            message.Options.Set(Connector.Cause, pending);
            _body = message.Content as TrackedContent;
            MeteredStream.Writer.Value = _meter;
            return await ExchangeAsync(pool, message, pending, abandon.Token).ConfigureAwait(false);
        }
        finally
        {
            driver.End(pending);
        }
    }

    private async Task<Attempt> ExchangeAsync(
        HttpMessageInvoker pool, HttpRequestMessage message, PendingRequest pending, CancellationToken abandoned)
    {
        try
        {
            abandoned.ThrowIfCancellationRequested();
            HttpResponseMessage response = await pool.SendAsync(message, abandoned).ConfigureAwait(false);
            var origin = ResponseOrigin.Read(response.Headers);
            if (driver.Run(policy => policy.NoteResponse(pending, response.StatusCode, origin)) is { } undelivered)
            {
                response.Dispose();
                return new Attempt(AttemptOutcome.NotDone) { Error = undelivered, Origin = origin };
            }

            if (call.Request.LeavesBody && (response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.SwitchingProtocols))
            {
                return new Attempt(AttemptOutcome.Answered) { Response = response, Origin = origin, Connection = (pending.Route, _meter.Value) };
            }

            using (response)
            {
                byte[] body = await NodeResponse.ReadBodyAsync(response, abandoned).ConfigureAwait(false);
                return NodeResponse.Judge(response, body, call.Node, speaker) with { Origin = origin };
            }
        }
        catch (Exception error) when (error is not WiberApiException)
        {
            if (!abandoned.IsCancellationRequested)
            {
                bool isTimeout = error is OperationCanceledException || error.GetBaseException() is SocketException
                {
                    SocketErrorCode: SocketError.HostUnreachable or SocketError.NetworkUnreachable or SocketError.TimedOut,
                };
                driver.Run(policy => policy.NoteFailure(pending, isTimeout));
            }

            return new Attempt(_body is { WasStarted: true } ? AttemptOutcome.Unknown : AttemptOutcome.NotDone)
            {
                Error = Describe(pending.Route, error),
            };
        }
    }

    private static WiberApiException Describe(Route route, Exception error)
    {
        if (error is OperationCanceledException)
        {
            string node = route.IsIndirect ? $"{route.Node} behind {route.Address.Authority}" : route.Address.Authority;
            return new WiberApiException(WiberErrorCodes.Unreachable, null, $"{node} did not respond in time", error);
        }

        // A refused connection proves that a node is down, unless it was the entry's.
        WiberApiException failure = NodeResponse.Unreachable(route.Address, error);
        bool isClosed = error.GetBaseException() is IOException
            or SocketException { SocketErrorCode: SocketError.ConnectionRefused or SocketError.ConnectionReset };
        return route.IsIndirect ? new WiberApiException(failure.Code, null, failure.Detail) { IsEntryClosed = isClosed } : failure;
    }
}
