namespace Wiber.Testing.Requests;

/// <summary>One version of a Kafka API. It fails on UNKNOWN_SERVER_ERROR, a malformed response or a closed connection.</summary>
internal sealed class KafkaOperation(KafkaSchema schema, short version) : Operation
{
    private const long UnknownServerError = -1;
    private const long MemberIdRequired = 79;

    public override string Name => $"{schema.Name[..^"Request".Length]} v{version}";

    public override bool CanSucceed => KafkaSchema.Includes(schema.ValidVersions, version);

    public override bool RequiresSecurity =>
        Api is "DescribeAcls" or "CreateAcls" or "DeleteAcls" or "DescribeUserScramCredentials" or "AlterUserScramCredentials";

    protected override bool MayWait => Api is "Fetch" or "JoinGroup" or "SyncGroup";

    /// <summary>Every API and version that the node advertises.</summary>
    public static async Task<IEnumerable<Operation>> ListAsync(NodeClient node, CancellationToken cancellationToken)
    {
        byte[] request = KafkaSchema.Of("ApiVersionsRequest").BeginRequest(0, clientId: null).ToArray();
        byte[] response = await node.ExchangeKafkaAsync(request, hasResponse: true, cancellationToken);
        return
            from api in KafkaResponse.Decode(KafkaSchema.Of("ApiVersionsResponse"), 0, response)
                .Where(field => field.Name is "ApiKey" or "MinVersion" or "MaxVersion")
                .Select(field => (int)(long)field.Value!)
                .Chunk(3)
            let schema = KafkaSchema.RequestOf(api[0])
            from version in Enumerable.Range(api[1], api[2] - api[1] + 1)
            select new KafkaOperation(schema, (short)version);
    }

    protected override GeneratedRequest Generate(NodeClient node, Episode episode, Choices choices)
    {
        var generator = new KafkaRequestGenerator(schema, version, node, episode, choices);
        byte[] request = generator.Generate();
        return new GeneratedRequest(generator.Description, async cancellationToken =>
        {
            byte[] response = await node.ExchangeKafkaAsync(request, generator.HasResponse, cancellationToken);
            if (!generator.HasResponse || Api is "SaslAuthenticate" or "AddOffsetsToTxn" || Name == "SaslHandshake v0")
            {
                // A node may close the connection after the first three, and expects a bare SASL message after the last.
                node.CloseKafka();
            }

            return generator.HasResponse
                ? Classify(
                    KafkaResponse.Decode(KafkaSchema.Of($"{Api}Response"), version, response), episode, generator.IsTransactional)
                : Outcome.Rejected("acks=0");
        });
    }

    private Outcome Classify(IReadOnlyList<(string Name, object? Value)> fields, Episode episode, bool isTransactional)
    {
        long[] errors =
        [
            .. fields.Where(field => field is { Name: "ErrorCode" or "PartitionErrorCode", Value: not 0L })
                .Select(field => (long)field.Value!),
        ];
        if (errors.Contains(UnknownServerError))
        {
            return Outcome.Failed("UNKNOWN_SERVER_ERROR");
        }

        if (errors is [] && isTransactional && fields is [.., ("ProducerId", long id), ("ProducerEpoch", long epoch)])
        {
            episode.TransactionalProducer = (id, epoch);
        }
        else if (errors is [] && Api == "ConsumerGroupHeartbeat")
        {
            episode.Remember("MemberEpoch", fields.First(field => field.Name == "MemberEpoch").Value!);
        }
        else if (errors is [] or [MemberIdRequired] && Api is "JoinGroup" or "Metadata" or "InitProducerId")
        {
            foreach ((string name, object? value) in fields.Reverse().Where(field => field.Value is not null))
            {
                episode.Remember(name, value!);
            }
        }

        return errors is [var first, ..] ? Outcome.Rejected($"error {first}") : Outcome.Success;
    }
}
