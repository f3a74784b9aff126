using Wiber.Testing.Networks;
using Wiber.Trials.Links;

namespace Wiber.Trials.Endurance;

/// <summary>The command line of the endurance trial.</summary>
internal sealed record EnduranceOptions
{
    public int Minutes { get; private init; } = 120;

    /// <summary>Selects the order of the events and their targets, but not the timing of the processes.</summary>
    public int Seed { get; private init; } = 1;

    /// <summary>The link of each node to the other nodes.</summary>
    public LinkShape Link { get; private init; } = new(Megabits: 100, RoundTripMs: 10);

    /// <summary>The folder with the <c>wiber-node</c> of an earlier release, or null to skip the upgrade.</summary>
    public string? Release { get; private init; }

    /// <summary>The folder for records, logs and the plot, or null for a new temporary one.</summary>
    public string? Output { get; private init; }

    /// <summary>A deliberate bug, which the checker must find: workers acknowledge one job without running it.</summary>
    public bool LosesJob { get; private init; }

    /// <summary>Returns null if the arguments are invalid.</summary>
    public static EnduranceOptions? Parse(string[] words) => words switch
    {
        [] => new EnduranceOptions(),
        ["--lose-job", .. var rest] when Parse(rest) is { } options => options with { LosesJob = true },
        [var name, var value, .. var rest] when Parse(rest) is { } options => name switch
        {
            "--minutes" when int.TryParse(value, out int minutes) && minutes > 0 => options with { Minutes = minutes },
            "--seed" when int.TryParse(value, out int seed) => options with { Seed = seed },
            "--upgrade-from" => options with { Release = Path.GetFullPath(value) },
            "--out" => options with { Output = Path.GetFullPath(value) },
            _ => LinksOptions.Change(options.Link, name, value) is { } link ? options with { Link = link } : null,
        },
        _ => null,
    };
}
