using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Admin.Setup;
using Wiber.Client.Setup;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Formatting;

/// <summary>The JSON results of the set-up commands.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(CreatedCluster))]
[JsonSerializable(typeof(WrittenBundle))]
[JsonSerializable(typeof(InstalledNode))]
[JsonSerializable(typeof(RenewedCertificate))]
[JsonSerializable(typeof(WorkerDefinition))]
[JsonSerializable(typeof(WorkerStatus))]
internal sealed partial class SetupJson : JsonSerializerContext
{
    public static string Of<T>(T value) => JsonSerializer.Serialize(value, typeof(T), Default);
}
