namespace Wiber.Trials.Corruptions;

/// <summary>The cases have consecutive seeds, starting with <paramref name="Seed"/>.</summary>
internal sealed record CorruptionsOptions(int Cases = 1_000, int Seed = 0, int Clusters = 8, int Victims = 1)
{
    public static CorruptionsOptions? Parse(string[] words) => words switch
    {
        [] => new CorruptionsOptions(),
        [var name, var text, .. var rest] when int.TryParse(text, out int value) && Parse(rest) is { } options => (name, value) switch
        {
            ("--cases", > 0) => options with { Cases = value },
            ("--seed", >= 0) => options with { Seed = value },
            ("--clusters", > 0) => options with { Clusters = value },
            ("--victims", >= 1 and <= 3) => options with { Victims = value },
            _ => null,
        },
        _ => null,
    };
}
