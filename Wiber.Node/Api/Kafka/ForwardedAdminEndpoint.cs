using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Peers;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// <c>POST /raft/v1/kafka</c>: handles a request from an <see cref="AdminForwarder"/>, and returns the body of its response.
/// </summary>
internal sealed class ForwardedAdminEndpoint(
    AdmissionControl admission, NodeLimits limits, KafkaRouter router, Authenticator? authenticator = null)
{
    public async Task HandleAsync(HttpContext context)
    {
        using var request = new MemoryStream();
        await context.Request.Body.CopyToAsync(request, context.RequestAborted);
        using var access = new SessionAccess(authenticator, KafkaSession.HowToLogIn, static () => { });
        await access.LogInAsync(context.Request.Headers[PeerProtocol.ClientTokenHeader], context.RequestAborted);
        admission.Require(new Operation(access.Caller, ClientAction.DescribeCluster));
        try
        {
            (KafkaRequestHeader header, KafkaApi api, ReadOnlyMemory<byte> body) = Read(request.ToArray());
            using var call = new KafkaCall(
                new KafkaClient(header.ClientId ?? "", ""), header.ApiVersion, access, new ProducerRuns(), context.RequestAborted)
            {
                Admission = admission, Action = api.Action, Memory = new KafkaMemory(limits), IsForwarded = true,
            };
            var writer = new KafkaWriter();
            (await await api.BeginAsync(body, call))!(writer);
            await context.Response.Body.WriteAsync(writer.Written, context.RequestAborted);
        }
        catch (Exception exception) when (exception is KafkaFormatException or KafkaException)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
        }
    }

    private (KafkaRequestHeader Header, KafkaApi Api, ReadOnlyMemory<byte> Body) Read(ReadOnlyMemory<byte> request)
    {
        var reader = new KafkaReader(request);
        var header = KafkaRequestHeader.Read(ref reader);
        return AdminForwarder.IsForwarded(header.ApiKey) && router.Find(header.ApiKey) is { } api
            && header.ApiVersion >= api.VersionMin && header.ApiVersion <= api.VersionMax
            ? (header, api, request[^reader.Left..])
            : throw new KafkaException(KafkaError.UnsupportedVersion, "only Kafka admin requests can be forwarded to the leader");
    }
}
