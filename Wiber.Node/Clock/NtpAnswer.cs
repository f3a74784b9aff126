using System.Buffers.Binary;
using System.Text;

namespace Wiber.Node.Clock;

/// <summary>
/// Packets of the Simple Network Time Protocol: a client's question and what it may believe of the answer (RFC 5905 §7.3, §14).
/// </summary>
/// <param name="Stratum">How far the server is from a clock of its own: 1 to 15.</param>
/// <param name="ReceivedUs">Its time when the question came, microseconds since 1970.</param>
/// <param name="SentUs">Its time when the answer left.</param>
/// <param name="RootErrorUs">How far its time may be from that of the clock at its root.</param>
/// <param name="PrecisionUs">From one tick of its clock to the next: each of its two times may be off by so much.</param>
internal sealed record NtpAnswer(int Stratum, long ReceivedUs, long SentUs, long RootErrorUs, long PrecisionUs)
{
    public const int PacketBytes = 48;

    private const byte ClientVersion4 = 0b00_100_011;
    private const int ServerMode = 4;
    private const int LeapUnknown = 3;
    private const int StratumMax = 15;

    /// <summary>
    /// The coarsest clock that there normally is, in powers of two of a second (RFC 4330 §4). A server that does not say how fine
    /// its clock is, which is a 0 in the packet, may have such a one.
    /// </summary>
    private const int PrecisionMax = -6;

    private const int OriginateOffset = 24;
    private const int TransmitOffset = 40;
    private const long SecondsFrom1900To1970 = 2_208_988_800;

    /// <summary>Writes a question. The server repeats the cookie, which is all that it needs to know of this clock.</summary>
    public static void WriteQuestion(Span<byte> packet, ulong cookie)
    {
        packet[..PacketBytes].Clear();
        packet[0] = ClientVersion4;
        BinaryPrimitives.WriteUInt64BigEndian(packet[TransmitOffset..], cookie);
    }

    /// <summary>Reads an answer, or says what is wrong with it.</summary>
    public static (NtpAnswer? Answer, string? Problem) Read(ReadOnlySpan<byte> packet, ulong cookie)
    {
        if (packet.Length < PacketBytes || (packet[0] & 7) != ServerMode)
        {
            return (null, "the response is not an NTP server packet");
        }

        // Before anything else: what does not answer this question must not be acted upon, a kiss of death neither.
        if (BinaryPrimitives.ReadUInt64BigEndian(packet[OriginateOffset..]) != cookie)
        {
            return (null, "the response does not match the request");
        }

        int stratum = packet[1];
        if (stratum == 0)
        {
            return (null, $"kiss of death {Encoding.ASCII.GetString(packet.Slice(12, 4)).TrimEnd('\0')}");
        }

        ulong transmitted = BinaryPrimitives.ReadUInt64BigEndian(packet[TransmitOffset..]);
        if (stratum > StratumMax || packet[0] >> 6 == LeapUnknown || transmitted == 0)
        {
            return (null, "the server's own clock is not synchronized");
        }

        long rootDelayUs = ShortUs(packet[4..]);
        long rootDispersionUs = ShortUs(packet[8..]);
        return (
            new NtpAnswer(
                stratum,
                TimeUs(BinaryPrimitives.ReadUInt64BigEndian(packet[32..])),
                TimeUs(transmitted),
                (rootDelayUs / 2) + rootDispersionUs + 1,
                (long)Math.Ceiling(Math.ScaleB(1e6, Math.Min((int)(sbyte)packet[3], PrecisionMax)))),
            null);
    }

    /// <summary>Seconds in 16.16 bits.</summary>
    private static long ShortUs(ReadOnlySpan<byte> field) =>
        (long)Math.Ceiling(BinaryPrimitives.ReadUInt32BigEndian(field) * 1e6 / 65_536);

    /// <summary>
    /// Seconds since 1900 in 32.32 bits. They overflow in 2036; a time without the highest bit is behind that (RFC 4330 §3).
    /// </summary>
    private static long TimeUs(ulong timestamp)
    {
        long seconds = (long)(timestamp >> 32);
        seconds += (timestamp >> 63) == 0 ? 1L << 32 : 0;
        long fractionUs = (long)(((timestamp & uint.MaxValue) * 1_000_000) >> 32);
        return ((seconds - SecondsFrom1900To1970) * 1_000_000) + fractionUs;
    }
}

/// <summary>What came of asking an NTP server.</summary>
internal sealed record NtpMeasurement
{
    private const long DelayUsMax = 1_000_000;

    /// <summary>Its address as in cluster.toml.</summary>
    public required string Server { get; init; }

    /// <summary>Why its answer, or that there was none, is not used; nothing if it is.</summary>
    public string? Problem { get; init; }

    /// <summary>How far it is from a clock of its own.</summary>
    public int? Stratum { get; init; }

    /// <summary>Time on the way there and back, in microseconds.</summary>
    public long? DelayUs { get; init; }

    /// <summary>Its time minus this node's monotonic clock, as of when it was asked.</summary>
    public ClusterTimeRange? Range { get; init; }

    /// <summary>
    /// Works out an exchange: sent and received by this node's monotonic clock. A clock that ticks while the server answers makes
    /// the way seem shorter than nothing, so the delay is taken for none at least, and the bound has how coarse that clock is in
    /// it (RFC 5905 §8).
    /// </summary>
    public static NtpMeasurement Of(string server, NtpAnswer answer, long sentUs, long receivedUs)
    {
        long delayUs = (receivedUs - sentUs) - (answer.SentUs - answer.ReceivedUs);
        if (Math.Abs(delayUs) > DelayUsMax)
        {
            return new NtpMeasurement { Server = server, Problem =
                $"the response's timestamps imply an implausible round-trip delay of {delayUs} us" };
        }

        long oneEndUs = answer.SentUs - receivedUs;
        long otherEndUs = answer.ReceivedUs - sentUs;
        var between = new ClockInterval(Math.Min(oneEndUs, otherEndUs), Math.Max(oneEndUs, otherEndUs));
        return new NtpMeasurement
        {
            Server = server,
            Stratum = answer.Stratum,
            DelayUs = Math.Max(0, delayUs),
            Range = new ClusterTimeRange(between.Widen(answer.RootErrorUs + answer.PrecisionUs), sentUs),
        };
    }

    /// <summary>What most of those that can be used agree on, if more than half of them do.</summary>
    public static ClusterTimeRange? Agree(IEnumerable<NtpMeasurement> measurements, long nowUs, DriftLimit drift)
    {
        ClockInterval[] intervals =
            [.. measurements.Select(each => each.Range?.At(nowUs, drift)).OfType<ClockInterval>()];
        return Agreement.Find(intervals) is { } agreed && agreed.Count > intervals.Length / 2
            ? new ClusterTimeRange(agreed.Interval, nowUs)
            : null;
    }
}
