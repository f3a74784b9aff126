using System.Globalization;
using System.Text.Json.Serialization;

namespace Wiber.Protocol.Api;

/// <summary>Identifies the holder of a transactional id, and its next transaction.</summary>
internal sealed record TransactionEpoch(string ProducerId, int Epoch)
{
    public string ToQuery() => string.Create(CultureInfo.InvariantCulture, $"?producerId={ProducerId}&epoch={Epoch}");
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TransactionEpoch))]
internal sealed partial class MirrorJsonContext : JsonSerializerContext;
