using Wiber.Client.Messages;

namespace Wiber.Tui.Formatting;

/// <summary>
/// What need not be text in a message, as people read it: bytes are <c>base64:...</c>, and null is <c>(null)</c>.
/// </summary>
internal static class MessageText
{
    private const string Null = "(null)";

    public static string? Key(Message message) => message.Key ?? (message.KeyBytes is { } bytes ? Bytes(bytes) : null);

    public static string Value(MessageHeader header) =>
        header.IsNull ? Null : header.FindText() ?? Bytes(header.Bytes ?? default);

    /// <summary>Text as it is, JSON as it was written, bytes in base64.</summary>
    public static string Payload(Message message) => message.IsPayloadNull ? Null : message.GetText();

    private static string Bytes(ReadOnlyMemory<byte> bytes) => "base64:" + Convert.ToBase64String(bytes.Span);
}
