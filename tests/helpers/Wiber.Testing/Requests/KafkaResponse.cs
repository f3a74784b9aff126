namespace Wiber.Testing.Requests;

/// <summary>Decodes a Kafka response by its schema into a flat list of its fields.</summary>
internal sealed class KafkaResponse
{
    private const int UuidBytes = 16;

    private readonly List<(string Name, object? Value)> _fields = [];
    private readonly byte[] _bytes;
    private readonly short _version;
    private readonly bool _isFlexible;
    private int _position;

    private KafkaResponse(byte[] bytes, short version, bool isFlexible) => (_bytes, _version, _isFlexible) = (bytes, version, isFlexible);

    /// <summary>Returns integers as <see cref="long"/>, and strings, bytes and UUIDs as byte arrays. Skips tagged fields.</summary>
    /// <exception cref="InvalidDataException">The response does not match its schema.</exception>
    public static IReadOnlyList<(string Name, object? Value)> Decode(KafkaSchema schema, short version, byte[] bytes)
    {
        var response = new KafkaResponse(bytes, version, schema.IsFlexible(version));
        response.Take(sizeof(int));

        // The header of ApiVersions has no tagged fields, because the client does not know the server's versions yet.
        if (schema.Name != "ApiVersionsResponse")
        {
            response.SkipTags();
        }

        response.ReadStruct(schema.Fields);
        return response._position == bytes.Length ? response._fields : throw new InvalidDataException("unexpected data after the response");
    }

    private void ReadStruct(IReadOnlyList<KafkaField> fields)
    {
        foreach (KafkaField field in fields.Where(field => field.Tag is null && field.IsIn(_version)))
        {
            for (long left = field.IsArray ? ReadLength(field, sizeof(int)) : 1; left > 0; left--)
            {
                ReadItem(field);
            }
        }

        SkipTags();
    }

    private void ReadItem(KafkaField field)
    {
        if (field.Fields.Count > 0)
        {
            if (field.IsArray || !KafkaSchema.Includes(field.NullableVersions, _version) || ReadInteger(sizeof(sbyte)) >= 0)
            {
                ReadStruct(field.Fields);
            }
        }
        else if (field.IntegerBytes > 0)
        {
            _fields.Add((field.Name, ReadInteger(field.IntegerBytes)));
        }
        else
        {
            long length = field.Type == "uuid" ? UuidBytes : ReadLength(field, field.Type == "string" ? sizeof(short) : sizeof(int));
            _fields.Add((field.Name, length < 0 ? null : Take(length).ToArray()));
        }
    }

    private long ReadLength(KafkaField field, int size)
    {
        long length = _isFlexible ? ReadVarint() - 1 : ReadInteger(size);
        return length >= 0 || KafkaSchema.Includes(field.NullableVersions, _version)
            ? length
            : throw new InvalidDataException($"{field.Name} is null, which this version does not allow");
    }

    private void SkipTags()
    {
        for (long left = _isFlexible ? ReadVarint() : 0; left > 0; left--)
        {
            ReadVarint();
            Take(ReadVarint());
        }
    }

    private long ReadInteger(int size)
    {
        ReadOnlySpan<byte> bytes = Take(size);
        long value = unchecked((sbyte)bytes[0]);
        foreach (byte next in bytes[1..])
        {
            value = (value << 8) | next;
        }

        return value;
    }

    private long ReadVarint()
    {
        byte first = Take(1)[0];
        return first < 0x80 ? first : (first & 0x7fL) | (ReadVarint() << 7);
    }

    private ReadOnlySpan<byte> Take(long length)
    {
        if (length > _bytes.Length - _position)
        {
            throw new InvalidDataException("the response is truncated");
        }

        _position += (int)length;
        return _bytes.AsSpan(_position - (int)length, (int)length);
    }
}
