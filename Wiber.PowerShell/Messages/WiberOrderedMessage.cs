namespace Wiber.PowerShell.Messages;

/// <summary>A message of a read with -Order Timestamp. Its table shows the times that determine the order.</summary>
public sealed class WiberOrderedMessage : WiberMessage
{
    internal WiberOrderedMessage(Message message, bool asJson, string config)
        : base(message, asJson, config)
    {
    }
}
