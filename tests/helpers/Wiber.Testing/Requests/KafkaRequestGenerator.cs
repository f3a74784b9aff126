using System.Globalization;
using System.Text;

namespace Wiber.Testing.Requests;

/// <summary>Generates one request from a Kafka schema: valid encoding, with a plausible or an odd value in each field.</summary>
internal sealed class KafkaRequestGenerator(KafkaSchema schema, short version, NodeClient node, Episode episode, Choices choices)
{
    /// <summary>A long array repeats one item up to this size, so that the request stays below the node's size limit.</summary>
    private const int RepeatedBytesMax = 1024 * 1024;

    /// <summary>The node closes the connection if a request has more than 200,000 array items.</summary>
    private const int RepeatedItemsMax = 100_000;

    private const int DistinctItemsMax = 3;
    private const int UnknownTag = 99;
    private const int TopicResource = 2;
    private const int ReadOperation = 3;
    private const int AllowPermission = 3;
    private const int ScramSha256 = 1;
    private const int Sha256Bytes = 32;

    private static readonly (string Name, string Value)[] TopicConfigs =
    [
        ("retention.ms", "3600000"), ("retention.bytes", "1000000"), ("retention.messages", "1000"), ("max.message.bytes", "1048576"),
        ("cleanup.policy", "delete"), ("segment.ms", "1000"),
    ];

    private readonly StringBuilder _description = new();
    private readonly bool _isFlexible = schema.IsFlexible(version);
    private readonly (string Name, string Value) _config = choices.OneOf(TopicConfigs);
    private readonly bool _deletesCredential = choices.IsPresent(0.3);
    private int _items;

    /// <summary>The generated values, for a failure report.</summary>
    public string Description => _description.ToString();

    /// <summary>False for a Produce request with <c>acks=0</c>.</summary>
    public bool HasResponse { get; private set; } = true;

    /// <summary>Whether the request is for the episode's transactional producer instead of its idempotent one.</summary>
    public bool IsTransactional { get; } = schema.Name switch
    {
        "InitProducerIdRequest" => version >= 2,
        "ProduceRequest" => choices.IsPresent(0.2),
        _ => schema.Name.Contains("Txn", StringComparison.Ordinal),
    };

    public byte[] Generate()
    {
        _description.Append("ClientId=");
        KafkaEncoder request = schema.BeginRequest(version, Describe(choices.Either(Utf8("generated"), OddValues.Bytes)));
        return request.Raw(GenerateStruct(schema.Fields)).ToArray();
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private byte[] GenerateStruct(IReadOnlyList<KafkaField> fields)
    {
        var encoder = new KafkaEncoder(_isFlexible);
        _description.Append("{ ");
        foreach (KafkaField field in fields.Where(field => field.Tag is null && field.IsIn(version)))
        {
            encoder.Raw(GenerateField(field));
        }

        if (_isFlexible)
        {
            List<(int Tag, byte[] Value)> tagged =
            [
                .. fields.Where(field => field.Tag is not null && field.IsIn(version) && choices.IsOdd())
                    .OrderBy(field => field.Tag)
                    .Select(field => (field.Tag!.Value, GenerateField(field))),
            ];
            if (choices.IsOdd())
            {
                tagged.Add((UnknownTag, [1, 2, 3]));
            }

            encoder.Varint((ulong)tagged.Count);
            tagged.ForEach(field => encoder.Varint((ulong)field.Tag).Varint((ulong)field.Value.Length).Raw(field.Value));
        }

        _description.Append("} ");
        return encoder.ToArray();
    }

    private byte[] GenerateField(KafkaField field)
    {
        _description.Append(field.Name).Append('=');
        var encoder = new KafkaEncoder(_isFlexible);
        if (KafkaSchema.Includes(field.NullableVersions, version) && IsPlausiblyNull(field) != (choices.IsOdd() && choices.Chance(0.5)))
        {
            _description.Append("null ");
            return (field is { Type: "string", IsArray: false } ? encoder.String(null) : encoder.Count(-1)).ToArray();
        }

        if (!field.IsArray)
        {
            return GenerateItem(field);
        }

        int count = choices.Either(IsPlausiblyEmpty(field) ? 0 : 1, OddValues.Count);
        _description.Append(CultureInfo.InvariantCulture, $"{count}x[ ");
        byte[][] items = count > DistinctItemsMax
            ? RepeatItem(field, count)
            : [.. Enumerable.Range(0, count).Select(_ => GenerateItem(field))];
        _items += items.Length;
        _description.Append("] ");
        encoder.Count(items.Length);
        Array.ForEach(items, item => encoder.Raw(item));
        return encoder.ToArray();
    }

    private byte[][] RepeatItem(KafkaField field, int count)
    {
        int before = _items;
        byte[] item = GenerateItem(field);
        int nested = _items - before;
        count = Math.Clamp(Math.Min(RepeatedBytesMax / item.Length, (RepeatedItemsMax - before) / (nested + 1)), 1, count);
        _items = before + (count * nested);
        return [.. Enumerable.Repeat(item, count)];
    }

    private byte[] GenerateItem(KafkaField field)
    {
        var encoder = new KafkaEncoder(_isFlexible);
        return field.Type switch
        {
            "string" => encoder.String(Describe(GenerateString(field))).ToArray(),
            "bytes" => encoder.Bytes(Describe(choices.Either(PlausibleBytes(field), OddValues.Bytes))).ToArray(),
            "records" => encoder.Bytes(KafkaPayloads.Records(episode, choices, IsTransactional, _description)).ToArray(),
            "uuid" => Describe(GenerateUuid()),
            _ when field.IntegerBytes > 0 => encoder.Integer(GenerateInteger(field), field.IntegerBytes).ToArray(),
            _ => GenerateStruct(field.Fields),
        };
    }

    private bool IsPlausiblyNull(KafkaField field) => field.Name switch
    {
        "GroupInstanceId" => !choices.IsPresent(0.2),
        "TransactionalId" => !IsTransactional,
        "TopicPartitions" when schema.Name == "ConsumerGroupHeartbeatRequest" => !choices.IsPresent(0.4),
        "Assignments" or "ConfigurationKeys" => true,
        _ => field.Default == "null" && field.EntityType is null,
    };

    private bool IsPlausiblyEmpty(KafkaField field) =>
        field.Name is "ForgottenTopicsData" or "StatesFilter" or "TypesFilter"
        || field.Name == (_deletesCredential ? "Upsertions" : "Deletions")
        || (field.Name == "Assignments" && schema.Name != "SyncGroupRequest");

    private byte[] GenerateString(KafkaField field)
    {
        if (choices.IsOdd())
        {
            return field.Name == "Value" && choices.Chance(0.7) ? Utf8($"{choices.Of(OddValues.Integer)}") : choices.Of(OddValues.Bytes);
        }

        bool isAssignedId = field.Name == "MemberId" && schema.Name != "ConsumerGroupHeartbeatRequest";
        return isAssignedId ? episode.Recall<byte[]>("MemberId", []) : Utf8((field.EntityType ?? field.Name) switch
        {
            "topicName" when schema.Name == "CreateTopicsRequest" => $"{episode.Group}.v{version}",
            "groupId" when schema.Name.StartsWith("ConsumerGroup", StringComparison.Ordinal) => $"{episode.Group}.848",
            "topicName" or "ResourceName" or "ResourceNameFilter" => episode.Topic,
            "groupId" or "Key" or "CoordinatorKeys" => episode.Group,
            "transactionalId" => episode.TransactionalId,
            "Name" when schema.Name.Contains("Scram", StringComparison.Ordinal) => episode.User,
            "Principal" or "PrincipalFilter" => $"User:{episode.User}",
            "Host" or "HostFilter" => "*",
            "StateFilters" => "Ongoing",
            "ProtocolType" => "consumer",
            "ProtocolName" => "range",
            "Name" => schema.Name == "JoinGroupRequest" ? "range" : _config.Name,
            "ConfigurationKeys" => _config.Name,
            "Value" => _config.Value,
            "Mechanism" => "PLAIN",
            "StatesFilter" => "Stable",
            _ => "text",
        });
    }

    private byte[] PlausibleBytes(KafkaField field) => field.Name switch
    {
        "AuthBytes" => node.SaslPlain,
        "Salt" or "SaltedPassword" => new byte[Sha256Bytes],
        "Metadata" => KafkaPayloads.Subscription(episode, choices),
        _ => KafkaPayloads.Assignment(episode, choices),
    };

    private byte[] GenerateUuid()
    {
        // DeleteTopics takes a name or an id, and the name is the plausible one.
        byte[] zero = new byte[16];
        byte[] known = [.. episode.Recall("TopicId", zero)];
        if (!choices.IsOdd())
        {
            return schema.Name == "DeleteTopicsRequest" ? zero : known;
        }

        known[choices.OneOf(0, 12, 15)] ^= choices.OneOf<byte>(0, 1, 0x80);
        return choices.OneOf(known, known, zero);
    }

    private long GenerateInteger(KafkaField field)
    {
        long value = field.Type == "bool"
            ? choices.IsPresent(0.3) ? 1 : 0
            : choices.Either(PlausibleInteger(field), OddValues.Integer);
        int unusedBits = 8 * (sizeof(long) - field.IntegerBytes);
        value = value << unusedBits >> unusedBits;
        HasResponse &= field.Name != "Acks" || value != 0;
        _description.Append(value).Append(' ');
        return value;
    }

    private long PlausibleInteger(KafkaField field) => field.Name switch
    {
        "GenerationId" or "GenerationIdOrMemberEpoch" => episode.Recall("GenerationId", -1L),
        "MemberEpoch" when schema.Name == "ConsumerGroupHeartbeatRequest" && choices.IsPresent(0.8) =>
            episode.Recall("MemberEpoch", 0L),
        "Acks" or "ReplicationFactor" or "ReplicaId" => -1,
        "NumPartitions" => 2,
        "Count" => choices.Between(3, 12),
        "ResourceType" or "ResourceTypeFilter" => TopicResource,
        "Operation" => ReadOperation,
        "PermissionType" => AllowPermission,
        "Mechanism" => ScramSha256,
        "Iterations" => 4_096,
        "ProducerId" or "ProducerEpoch" when schema.Name == "InitProducerIdRequest" => -1,
        "ProducerId" or "V3AndBelowProducerId" or "ProducerIdFilters" => episode.TransactionalProducer.Id,
        "ProducerEpoch" or "V3AndBelowProducerEpoch" => episode.TransactionalProducer.Epoch,
        "Timestamp" => choices.OneOf(-1, -2, 0),
        "CommittedOffset" or "Offset" or "FetchOffset" => choices.IsPresent(0.5) ? 1 : 0,
        "MaxBytes" or "PartitionMaxBytes" => 1024 * 1024,
        "MaxWaitMs" => 10,
        "RebalanceTimeoutMs" => 300,
        "SessionTimeoutMs" or "TimeoutMs" or "TransactionTimeoutMs" => 10_000,
        _ => long.TryParse(field.Default, CultureInfo.InvariantCulture, out long value) ? value : 0,
    };

    private byte[] Describe(byte[] value)
    {
        _description.Append(Excerpt.Of(value)).Append(' ');
        return value;
    }
}
