using Wiber.Protocol.Text;

namespace Wiber.Admin.Importing;

/// <summary>Decodes the times of a line. Each method returns null if the field is missing or invalid.</summary>
internal static class JsonLineTimes
{
    public static DateTimeOffset? Read(in JsonLineFields fields, LineField field) =>
        fields.Text(field) is { } text && InstantText.TryParse(text, out DateTimeOffset time) ? time : null;

    public static TimeSpan? ReadDelay(in JsonLineFields fields) =>
        fields.Number(LineField.DelayMs) is >= 0 and double ms && ms <= PlannedDelivery.DelayMax.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(ms)
            : null;

    /// <summary>
    /// Reads the offset of the sender's clock: directly, as the API takes it, or from the corrected time of a stored message.
    /// </summary>
    /// <param name="fields">The line.</param>
    /// <param name="timestamp">The sender's time.</param>
    /// <param name="isStored">Whether the line is a stored message.</param>
    public static ClockOffset? ReadClock(in JsonLineFields fields, DateTimeOffset timestamp, bool isStored)
    {
        TimeSpan? bound = Milliseconds(fields, isStored ? LineField.CorrectedBoundMs : LineField.ClockBoundMs);
        TimeSpan? offset = isStored
            ? Read(fields, LineField.CorrectedTimestamp) - timestamp
            : Milliseconds(fields, LineField.ClockOffsetMs);

        // Without a correction, a stored message has its sender's time as the corrected time.
        bool isSpecified = offset is not null && (!isStored || bound is not null || offset != TimeSpan.Zero);
        return isSpecified ? new ClockOffset { Offset = offset!.Value, Bound = bound } : null;
    }

    private static TimeSpan? Milliseconds(in JsonLineFields fields, LineField field) =>
        fields.Number(field) is { } ms && Math.Abs(ms) <= TimeSpan.MaxValue.TotalMilliseconds / 2
            ? TimeSpan.FromMilliseconds(ms)
            : null;
}
