using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Tells clients which requests the node answers, in which versions: the first thing they ask on every connection. Who asks in a version
/// that the node does not know gets the answer of the lowest, with an error, and asks again.
/// </summary>
internal static class VersionsHandler
{
    private const short VersionMax = 4;

    /// <summary>Clients that know the second transaction protocol (KIP-890) use it if this feature has level 2.</summary>
    private const string TransactionFeature = "transaction.version";

    /// <summary>Clients ignore features with a lower epoch than they have seen, and released nodes report this one.</summary>
    private const long FeaturesEpoch = 3;

    public static KafkaApi Of(KafkaRouter router)
    {
        return new KafkaApi(ApiVersionsRequest.ApiKey, 0, VersionMax, ClientAction.Handshake, Handle);

        ValueTask<Task<KafkaAnswer?>> Handle(ref KafkaReader body, KafkaCall call)
        {
            bool isKnown = call.Version is >= 0 and <= VersionMax;
            call.Login?.IsLibrdkafka = isKnown && IsLibrdkafka(ref body, call.Version);
            var response = new ApiVersionsResponse
            {
                ErrorCode = (short)(isKnown ? KafkaError.None : KafkaError.UnsupportedVersion),
                ApiKeys =
                [
                    .. router.Apis.Select(api => new ApiVersionsResponse.ApiVersion
                    {
                        ApiKey = api.Key, MinVersion = api.VersionMin, MaxVersion = api.VersionMax,
                    }),
                ],
                SupportedFeatures = [new() { Name = TransactionFeature, MinVersion = 1, MaxVersion = 2 }],
                FinalizedFeatures = [new() { Name = TransactionFeature, MinVersionLevel = 2, MaxVersionLevel = 2 }],
                FinalizedFeaturesEpoch = FeaturesEpoch,
            };
            return new(Task.FromResult<KafkaAnswer?>(writer => response.Write(writer, isKnown ? call.Version : (short)0)));
        }
    }

    private static bool IsLibrdkafka(ref KafkaReader body, short version)
    {
        try
        {
            string name = ApiVersionsRequest.Read(ref body, version).ClientSoftwareName;
            return name.Contains("rdkafka", StringComparison.Ordinal) || name.StartsWith("confluent-kafka-", StringComparison.Ordinal);
        }
        catch (Exception exception) when (exception is KafkaFormatException or KafkaException)
        {
            // The response does not depend on the body.
            return false;
        }
    }
}
