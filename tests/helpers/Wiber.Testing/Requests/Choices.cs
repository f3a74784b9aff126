using CsCheck;

namespace Wiber.Testing.Requests;

/// <summary>The random choices of one request. The same seed and stream give the same choices.</summary>
/// <param name="seed">The seed of the run.</param>
/// <param name="stream">Selects an independent sequence.</param>
/// <param name="oddShare">The probability that a value is odd instead of plausible.</param>
internal sealed class Choices(ulong seed, uint stream, double oddShare)
{
    private readonly PCG _random = new(stream, unchecked((seed + stream) * 0x9e3779b97f4a7c15));

    /// <summary>Many optional fields exclude each other, so every other request has few of them.</summary>
    private readonly double _presence = stream % 2 == 0 ? 1 : 0.3;

    /// <summary>Whether every value is plausible and optional fields are omitted, so that the request should succeed.</summary>
    public bool IsMinimal => oddShare == 0;

    public T Of<T>(Gen<T> values) => values.Generate(_random, null, out _);

    public T OneOf<T>(params IReadOnlyList<T> values) => values[Between(0, values.Count - 1)];

    public int Between(int min, int max) => min + (int)_random.Next((uint)(max - min + 1));

    public bool Chance(double probability) => _random.Next() < probability * uint.MaxValue;

    /// <summary>Decides whether the next value is odd.</summary>
    public bool IsOdd() => Chance(oddShare);

    /// <summary>Decides whether an optional field is present.</summary>
    public bool IsPresent(double probability) => !IsMinimal && Chance(probability * _presence);

    public T Either<T>(T plausible, Gen<T> odd) => IsOdd() ? Of(odd) : plausible;
}
