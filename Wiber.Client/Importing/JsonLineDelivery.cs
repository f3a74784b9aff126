using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Text;

namespace Wiber.Client.Importing;

/// <summary>What a line says of when its message is delivered: <c>delayMs</c> or <c>deliverAt</c>, as the API takes them.</summary>
internal static class JsonLineDelivery
{
    private const string DelayField = "delayMs";
    private const string TimeField = "deliverAt";

    /// <summary>Whether it is one of these fields, and has a value that can be read.</summary>
    public static bool IsKnown(JsonProperty field) => field.Name switch
    {
        DelayField => field.Value.ValueKind == JsonValueKind.Null || ReadDelay(field.Value) is not null,
        TimeField => field.Value.ValueKind == JsonValueKind.Null || ReadTime(field.Value) is not null,
        _ => false,
    };

    /// <summary>The message with what the line says, or as it was if it says nothing.</summary>
    public static OutgoingMessage AddTo(OutgoingMessage message, JsonElement json)
    {
        TimeSpan? delay = json.TryGetProperty(DelayField, out JsonElement ms) ? ReadDelay(ms) : null;
        DateTimeOffset? time = json.TryGetProperty(TimeField, out JsonElement text) ? ReadTime(text) : null;
        return delay is null && time is null ? message : message with { Delay = delay, DeliverAt = time };
    }

    private static TimeSpan? ReadDelay(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out double ms)
        && ms >= 0 && ms <= PlannedDelivery.DelayMax.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(ms)
            : null;

    private static DateTimeOffset? ReadTime(JsonElement value) =>
        value.ValueKind == JsonValueKind.String && Instant.TryParse(value.GetString(), out DateTimeOffset time) ? time : null;
}
