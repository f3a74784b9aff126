using System.Text.Json;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// Distinguishes a retry from another payload when only the id of the original is left. Checksums are stored, so they must never
/// change. None is 0.
/// </summary>
internal static class PayloadChecksum
{
    public static int OfBytes(ReadOnlySpan<byte> payload, bool isNull) => isNull ? -1 : ToStored(Crc32C.Compute(payload));

    /// <summary>Like <see cref="OfBytes"/>, but slower, because it ignores white space and the order of properties in JSON.</summary>
    public static int OfContent(ReadOnlySpan<byte> payload, bool isNull)
    {
        if (!JsonEquivalence.MayBeContainer(payload))
        {
            return OfBytes(payload, isNull);
        }

        try
        {
            var json = new Utf8JsonReader(payload);
            json.Read();
            uint checksum = ReadValue(ref json);

            // This throws if any data follows the document.
            json.Read();
            return ToStored(checksum);
        }
        catch (JsonException)
        {
            return OfBytes(payload, isNull);
        }
    }

    private static int ToStored(uint checksum) => unchecked((int)Math.Max(checksum, 1));

    /// <summary>Reads a value, or a property with its value. The reader limits the depth.</summary>
    private static uint ReadValue(ref Utf8JsonReader json)
    {
        JsonTokenType type = json.TokenType;
        uint checksum = Crc32C.Update((uint)type, json.ValueSpan);
        if (type == JsonTokenType.PropertyName)
        {
            json.Read();
            return Mix(checksum, ReadValue(ref json));
        }

        bool isContainer = type is JsonTokenType.StartObject or JsonTokenType.StartArray;
        while (isContainer && json.Read() && json.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            uint item = ReadValue(ref json);
            checksum = type == JsonTokenType.StartObject ? unchecked(checksum + item) : Mix(checksum, item);
        }

        return checksum;
    }

    /// <summary>Uses the finalizer of MurmurHash3. With a linear function, the sum would not change if two properties swapped values.</summary>
    private static uint Mix(uint first, uint second)
    {
        unchecked
        {
            uint mixed = (first * 0x9E3779B1) + second;
            mixed = (mixed ^ (mixed >> 16)) * 0x85EBCA6B;
            mixed = (mixed ^ (mixed >> 13)) * 0xC2B2AE35;
            return mixed ^ (mixed >> 16);
        }
    }
}
