using System.Globalization;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The last minute as bars below a title, with a scale at their left.</summary>
/// <param name="look">How it looks.</param>
/// <param name="title">What is said above it.</param>
/// <param name="values">A number for each second, the latest last.</param>
internal sealed class Chart(Look look, Func<MonitorState, string> title, Func<MonitorState, IReadOnlyList<double>> values)
    : Panel(look)
{
    private const int ScaleColumns = 5;

    private static readonly int[] ScaleSteps = [2, 5, 10];

    /// <summary>Messages a second.</summary>
    public static string RateTitle(MonitorState state) => $"{(state.Rate.Latest is { } rate ? ShortText.Rate(rate) : "-")} msg/s";

    /// <summary>Half of the commits took no longer than the one time, 99 of 100 no longer than the other.</summary>
    public static string LatencyTitle(MonitorState state) => state.Leader?.CommitLatency is { } latency
        ? $"p99 {ShortText.Ms(latency.P99Ms)} ms, p50 {ShortText.Ms(latency.P50Ms)}"
        : "no commits";

    public bool IsEmpty(MonitorState state) => !values(state).Any(value => value > 0);

    protected override bool HasChanged(MonitorState before, MonitorState now) =>
        title(before) != title(now) || (!ReferenceEquals(values(before), values(now))
            && (values(before).Any(value => value > 0) || values(now).Any(value => value > 0)));

    protected override void Draw(MonitorState state)
    {
        // A number that the edge cuts would be misread.
        string heading = title(state);
        Write(0, 0, heading.Length <= Viewport.Width ? heading : heading.Split(',')[0], Tone.Faint);
        double[] columns = Squeeze(values(state), Viewport.Width - ScaleColumns);
        int height = Viewport.Height - 1;
        int steps = Look.Steps.Length - 1;
        double max = RoundUp(columns.DefaultIfEmpty().Max());
        int[] levels = [.. columns.Select(value => value <= 0
            ? 0
            : Math.Max(1, (int)Math.Round(value / max * height * steps)))];
        for (int row = 0; row < height; row++)
        {
            string label = row == 0 ? Label(max) : row == height - 1 ? "0" : "";
            Write(0, row + 1, (label + Look.Bar).PadLeft(ScaleColumns), Tone.Faint);
            int below = (height - row - 1) * steps;
            string bars = string.Concat(levels.Select(level => Look.Steps[Math.Clamp(level - below, 0, steps)]));
            Write(Viewport.Width - levels.Length, row + 1, bars, Tone.Accent);
        }
    }

    /// <summary>The next round number above a value, so that a steady rate does not fill the chart.</summary>
    private static double RoundUp(double value)
    {
        double unit = Math.Pow(10, Math.Floor(Math.Log10(Math.Max(1, value))));
        return unit * ScaleSteps.FirstOrDefault(step => step * unit > value, ScaleSteps[^1]);
    }

    private static string Label(double value) =>
        value.ToString(value >= 1_000_000 ? "0,,M" : value >= 1_000 ? "0,k" : "0", CultureInfo.InvariantCulture);

    /// <summary>The whole minute in as many columns as there are: of the seconds that share one, the highest counts.</summary>
    private static double[] Squeeze(IReadOnlyList<double> values, int width)
    {
        int share = width <= 0 ? MessageRate.SamplesMax : ((MessageRate.SamplesMax - 1) / width) + 1;
        int first = values.Count % share;
        return [.. values.Skip(first).Chunk(share).Select(chunk => chunk.Max()).TakeLast(Math.Max(0, width))];
    }
}
