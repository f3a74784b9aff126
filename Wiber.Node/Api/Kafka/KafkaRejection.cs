using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// The only requests that are served to an account that may not use the cluster. The protocol has no general error, and clients retry a
/// closed connection indefinitely, so the requests that clients begin with get authorization errors. Any other closes the connection.
/// </summary>
internal static class KafkaRejection
{
    /// <param name="forwarder">Required by a router; none of these requests is forwarded.</param>
    /// <param name="port">The port's requests. All are announced, so that clients do not report a missing feature instead.</param>
    /// <param name="self">This node. Clients ignore metadata without a broker.</param>
    /// <param name="reason">The cause and the remedies.</param>
    public static KafkaRouter CreateRouter(AdminForwarder forwarder, KafkaRouter port, KafkaAddress self, string reason)
    {
        const short TopicDenied = (short)KafkaError.TopicAuthorizationFailed;
        var router = new KafkaRouter(forwarder);
        router.Add(port.Find(ApiVersionsRequest.ApiKey)!);
        Add<SaslHandshakeRequest, SaslHandshakeResponse>(request => new() { Mechanisms = [request.Mechanism] });
        Add<SaslAuthenticateRequest, SaslAuthenticateResponse>(
            _ => new() { ErrorCode = (short)KafkaError.SaslAuthenticationFailed, ErrorMessage = reason });
        Add<DescribeClusterRequest, DescribeClusterResponse>(
            _ => new() { ErrorCode = (short)KafkaError.ClusterAuthorizationFailed, ErrorMessage = reason });

        // Metadata has no error message. An empty list would claim that there are no topics, so it has the reason as a name.
        Add<MetadataRequest, MetadataResponse>(request => new()
        {
            Brokers = [new() { NodeId = self.NodeId, Host = self.Host, Port = self.Port }],
            ControllerId = self.NodeId,
            Topics = request.Topics is null
                ? [new() { ErrorCode = TopicDenied, Name = reason }]
                : [.. request.Topics.Select(asked => new MetadataResponse.MetadataResponseTopic
                {
                    ErrorCode = TopicDenied, Name = asked.Name, TopicId = asked.TopicId,
                })],
        });
        Add<FindCoordinatorRequest, FindCoordinatorResponse>(request =>
        {
            short denied = (short)(request.KeyType == 0 ? KafkaError.GroupAuthorizationFailed : KafkaError.TransactionalIdAuthorizationFailed);
            return request.CoordinatorKeys.Count == 0 ? new() { ErrorCode = denied, ErrorMessage = reason } : new()
            {
                Coordinators = [.. request.CoordinatorKeys.Select(key => new FindCoordinatorResponse.Coordinator
                {
                    Key = key, ErrorCode = denied, ErrorMessage = reason,
                })],
            };
        });
        return router;

        void Add<TRequest, TResponse>(Func<TRequest, TResponse> respond)
            where TRequest : IKafkaMessage<TRequest>
            where TResponse : IKafkaMessage<TResponse>
        {
            KafkaApi api = port.Find(TRequest.ApiKey)!;
            router.Add<TRequest, TResponse>((api.VersionMin, api.VersionMax), ClientAction.Handshake, (request, _) => new(respond(request)));
        }
    }
}
