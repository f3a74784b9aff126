using Wiber.Client.Api;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Time;

/// <summary>A message of a read with -Order Timestamp. Its table shows the times that determine the order.</summary>
public sealed class WiberOrderedMessage : WiberMessage
{
    internal WiberOrderedMessage(Message message, bool asJson, string config)
        : base(message, asJson, config)
    {
    }

    /// <summary>The difference from ClientTimestamp to CorrectedTimestamp, or null if the sender gave no time.</summary>
    public TimeSpan? Correction => CorrectedTimestamp - ClientTimestamp;
}
