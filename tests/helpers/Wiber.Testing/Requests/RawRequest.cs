using System.Buffers.Binary;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Wiber.Client.Configuration;

namespace Wiber.Testing.Requests;

/// <summary>
/// A request to one node, without the retries of a client library. Every array has one item. A field without a value is null if
/// the schema allows that, and otherwise has its default.
/// </summary>
internal sealed class RawRequest(string api, short version, params (string Field, object Value)[] values)
{
    private readonly KafkaSchema _schema = KafkaSchema.Of($"{api}Request");

    /// <summary>Returns the fields of the response by name.</summary>
    public async Task<ILookup<string, object?>> SendAsync(NodeConfig node)
    {
        KafkaEncoder request = _schema.BeginRequest(version, clientId: null);
        Write(request, _schema.Fields);

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var connection = new TcpClient();
        await connection.ConnectAsync(node.Host, node.KafkaPort!.Value, timeout.Token);
        NetworkStream stream = connection.GetStream();
        await stream.WriteAsync(new KafkaEncoder(isFlexible: false).Bytes(request.ToArray()).ToArray(), timeout.Token);
        byte[] size = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(size, timeout.Token);
        byte[] response = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
        await stream.ReadExactlyAsync(response, timeout.Token);
        return KafkaResponse.Decode(KafkaSchema.Of($"{api}Response"), version, response)
            .ToLookup(field => field.Name == "PartitionErrorCode" ? "ErrorCode" : field.Name, field => field.Value);
    }

    public override string ToString() => $"{api} {string.Join(' ', values)}";

    private void Write(KafkaEncoder encoder, IEnumerable<KafkaField> fields)
    {
        foreach (KafkaField field in fields.Where(field => field.Tag is null && field.IsIn(version)))
        {
            object? value = values.FirstOrDefault(each => each.Field == field.Name).Value;
            bool isNull = value is null && KafkaSchema.Includes(field.NullableVersions, version);
            if (field.IsArray)
            {
                encoder.Count(isNull ? -1 : 1);
            }

            if (!field.IsArray || !isNull)
            {
                WriteItem(encoder, field, value, isNull);
            }
        }

        if (_schema.IsFlexible(version))
        {
            encoder.Varint(0);
        }
    }

    private void WriteItem(KafkaEncoder encoder, KafkaField field, object? value, bool isNull)
    {
        byte[]? bytes = isNull ? null : value as byte[] ?? Encoding.UTF8.GetBytes($"{value}");
        if (field.Fields.Count > 0)
        {
            Write(encoder, field.Fields);
        }
        else if (field.IntegerBytes > 0)
        {
            encoder.Integer(Convert.ToInt64(value ?? (field.Default == "-1" ? -1 : 0), CultureInfo.InvariantCulture), field.IntegerBytes);
        }
        else if (field.Type == "string")
        {
            encoder.String(bytes);
        }
        else
        {
            encoder.Bytes(bytes);
        }
    }
}
