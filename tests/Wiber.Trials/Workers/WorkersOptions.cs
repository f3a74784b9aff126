namespace Wiber.Trials.Workers;

/// <summary>The arguments of the workers trial.</summary>
/// <param name="Mode"><c>group</c> or <c>queue</c>, which is also the name of the workers' option.</param>
/// <param name="Jobs">The number of jobs.</param>
/// <param name="Seed">Determines the jobs and the order of the faults.</param>
internal sealed record WorkersOptions(string Mode, int Jobs = 10_000, int Seed = 1)
{
    public const string QueueMode = "queue";

    public bool IsQueue => Mode == QueueMode;

    /// <summary>Parses <c>group|queue [--jobs N] [--seed N]</c>. Returns null for anything else.</summary>
    public static WorkersOptions? Parse(string[] arguments) => arguments switch
    {
        [var mode and ("group" or QueueMode)] => new(mode),
        [.. var rest, "--jobs", var text] when int.TryParse(text, out int jobs) && jobs > 0 && Parse(rest) is { } options =>
            options with { Jobs = jobs },
        [.. var rest, "--seed", var text] when int.TryParse(text, out int seed) && Parse(rest) is { } options =>
            options with { Seed = seed },
        _ => null,
    };
}
