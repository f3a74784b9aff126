namespace Wiber.Client.Messages;

/// <summary>
/// Encodes a clock's error bound in 16 bits, in units of 10 µs rounded up. 0 means unknown, and 65,535 means 655.35 ms or more.
/// </summary>
internal static class ClockBound
{
    /// <summary>The value for an unknown error bound.</summary>
    public const ushort Unknown = 0;

    private const long UsPerUnit = 10;

    /// <summary>Encodes an error bound.</summary>
    /// <param name="boundUs">The non-negative bound in microseconds, or null if it is unknown.</param>
    public static ushort Of(long? boundUs)
    {
        if (boundUs is not { } known)
        {
            return Unknown;
        }

        ArgumentOutOfRangeException.ThrowIfNegative(known, nameof(boundUs));
        long units = (known / UsPerUnit) + (known % UsPerUnit == 0 ? 0 : 1);
        return (ushort)Math.Clamp(units, Unknown + 1, ushort.MaxValue);
    }

    /// <summary>Decodes an error bound to microseconds, or returns null if it is unknown.</summary>
    public static long? ToMicroseconds(ushort bound) => bound == Unknown ? null : bound * UsPerUnit;
}

/// <summary>Represents the clock offset that a sender reports.</summary>
/// <param name="OffsetUs">Cluster time minus the sender's clock, in microseconds.</param>
/// <param name="BoundUs">The error bound of the offset in microseconds, less than 2^32 - 1, or null if it is unknown.</param>
public readonly record struct ClientClock(long OffsetUs, uint? BoundUs)
{
    internal const int Bytes = sizeof(long) + sizeof(uint);
    internal const uint UnknownBound = uint.MaxValue;
}
