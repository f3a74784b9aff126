using System.Globalization;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Links;

/// <summary>The command line of the links trial.</summary>
internal sealed record LinksOptions(LinkShape Link)
{
    public double Minutes { get; private init; } = 10;

    /// <summary>The amount that a wiped follower must fetch, or null to run the saturating load.</summary>
    public int? CatchUpMegabytes { get; private init; }

    /// <summary>Returns null if the arguments are invalid.</summary>
    public static LinksOptions? Parse(string[] words) => words is ["catch-up", .. var rest]
        ? new LinksOptions(new LinkShape(4, 30)) { CatchUpMegabytes = 16 }.Apply(rest)
        : new LinksOptions(SaturatingLoad.DefaultLink).Apply(words);

    /// <summary>Applies <c>--rate</c>, <c>--delay</c> or <c>--loss</c>. Returns null for another option or an invalid value.</summary>
    public static LinkShape? Change(LinkShape link, string name, string value) => (name, ParseNumber(value)) switch
    {
        ("--rate", double rate and (0 or (>= 0.01 and <= 100_000))) => link with { Megabits = rate },
        ("--delay", double delay and <= 10_000) => link with { RoundTripMs = delay },
        ("--loss", double loss and <= 100) => link with { LossPercent = loss },
        _ => null,
    };

    private static double? ParseNumber(string text) =>
        double.TryParse(text, CultureInfo.InvariantCulture, out double number) && number >= 0 ? number : null;

    private LinksOptions? Apply(string[] words) => words switch
    {
        [] => this,
        ["--minutes", var value, .. var rest] when CatchUpMegabytes is null && ParseNumber(value) is > 0 and <= 10_000 and var minutes =>
            (this with { Minutes = minutes }).Apply(rest),
        ["--megabytes", var value, .. var rest] when CatchUpMegabytes is not null && int.TryParse(value, out int size) && size > 0 =>
            (this with { CatchUpMegabytes = size }).Apply(rest),
        [var name, var value, .. var rest] when Change(Link, name, value) is { } link => (this with { Link = link }).Apply(rest),
        _ => null,
    };
}
