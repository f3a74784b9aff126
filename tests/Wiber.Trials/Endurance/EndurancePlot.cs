using System.Text;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance;

/// <summary>Draws memory, open files, disk use and pauses over time as SVG. A point is the maximum of its interval.</summary>
internal sealed class EndurancePlot(EnduranceHistory history)
{
    private const int Left = 50;
    private const int Width = 720;
    private const int Height = 130;
    private const int PanelHeight = 180;
    private const int PixelsPerPoint = 3;
    private const int Ticks = 6;
    private const double MiB = 1 << 20;

    private static readonly string[] Colors =
        ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#8c6d31", "#7f7f7f", "#6a3d9a", "#000000"];

    private readonly StringBuilder _svg = new();

    private double DurationMs => Math.Max(1, history.EndedMs - history.BeganMs);

    public string Draw(IReadOnlyList<ClientPause> pauses)
    {
        _svg.AppendLine($"""
            <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 900 {(4 * PanelHeight) + 10}"
              font-family="sans-serif" font-size="11">
            <rect width="100%" height="100%" fill="white"/>
            """);
        DrawPanel(0, "Resident memory (MiB)", Samples(Observed.Memory, MiB));
        DrawPanel(1, "Open files and sockets", Samples(Observed.Files, 1));
        DrawPanel(2, "Disk use (MiB)", Samples(Observed.Disk, MiB));

        // Zeros return the lines to the axis between pauses.
        IEnumerable<(string, long, double)> zeros =
            from name in (string[])[NameOf(ofKafka: false), NameOf(ofKafka: true)]
            from x in Enumerable.Range(0, Width)
            select (name, history.BeganMs + (long)(DurationMs * x / Width), 0.0);
        DrawPanel(
            3,
            "Longest pause (s), without outages",
            [.. zeros, .. pauses.Select(pause => (NameOf(pause.IsOfKafkaClient), pause.EndMs, pause.Ms / 1000.0))],
            limit: PauseChecker.LimitMs / 1000.0);
        return _svg.AppendLine("</svg>").ToString();

        static string NameOf(bool ofKafka) => ofKafka ? "librdkafka" : "Wiber's clients";
    }

    private (string, long, double)[] Samples(Observed kind, double unit) =>
        [.. history[kind].Select(sample => (sample.Client, sample.Ms, sample.Number / unit))];

    private void DrawPanel(int index, string title, (string Name, long Ms, double Value)[] points, double? limit = null)
    {
        int top = (index * PanelHeight) + 30;
        double peak = points.Select(point => point.Value).Append(limit ?? 1).Max();
        double magnitude = Math.Pow(10, Math.Floor(Math.Log10(peak)));
        double max = (Math.Floor(peak / magnitude) + 1) * magnitude;
        double Y(double value) => Math.Round(top + Height - (value / max * Height), 1);

        Text(Left, top - 8, title, """font-weight="bold" """);
        foreach (double value in (double[])[0, max / 2, max])
        {
            Rule(Y(value), """stroke="#ddd" """);
            Text(Left - 6, Y(value) + 4, $"{value:0.#}", """text-anchor="end" """);
        }

        if (limit is { } line)
        {
            Rule(Y(line), """stroke="#d00" stroke-dasharray="4" """);
        }

        for (int tick = 0; tick <= Ticks; tick++)
        {
            string time = $"{DurationMs * tick / Ticks / 60_000:0.#} min";
            Text(Left + (Width * tick / Ticks), top + Height + 14, time, """text-anchor="middle" """);
        }

        // The hosts come first, so that each has the same color in all panels.
        foreach ((int row, var series) in points.GroupBy(point => point.Name)
            .OrderBy(each => !each.Key.StartsWith("host", StringComparison.Ordinal))
            .ThenBy(each => each.Key, StringComparer.Ordinal).Index())
        {
            string color = Colors[row % Colors.Length];
            var path = new StringBuilder();
            double gap = Math.Max(2 * PixelsPerPoint, Width * 10_000 / DurationMs), previous = double.MinValue;
            foreach (var column in series.GroupBy(point => XOf(point.Ms)).OrderBy(each => each.Key))
            {
                path.Append($"{(column.Key - previous > gap ? 'M' : 'L')}{column.Key} {Y(column.Max(point => point.Value))}");
                previous = column.Key;
            }

            _svg.AppendLine($"""<path d="{path}" fill="none" stroke="{color}"/>""");
            Text(Left + Width + 20, top + 8 + (row * 13), series.Key, $"""fill="{color}" """);
        }
    }

    private int XOf(long ms) => Left + ((int)((ms - history.BeganMs) / DurationMs * Width / PixelsPerPoint) * PixelsPerPoint);

    private void Rule(double y, string attributes) => _svg.AppendLine($"""<path d="M{Left} {y}h{Width}" {attributes}/>""");

    private void Text(double x, double y, string text, string attributes) =>
        _svg.AppendLine($"""<text x="{x}" y="{y}" {attributes}>{text}</text>""");
}
