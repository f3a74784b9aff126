namespace Wiber.Testing.Networks;

/// <summary>The rate, delay and packet loss of a link.</summary>
/// <param name="Megabits">Mbit/s in each direction; 0 is unlimited.</param>
/// <param name="RoundTripMs">The delay of a round trip; each direction has half of it.</param>
/// <param name="LossPercent">The share of packets that each direction drops at random.</param>
public sealed record LinkShape(double Megabits, double RoundTripMs = 0, double LossPercent = 0)
{
    public static LinkShape Unlimited { get; } = new(0);

    public double BitsPerSecond => Megabits * 1e6;

    public override string ToString() =>
        $"{(Megabits == 0 ? "unlimited rate" : $"{Megabits} Mbit/s")}, {RoundTripMs} ms round trip, {LossPercent} % loss";
}
