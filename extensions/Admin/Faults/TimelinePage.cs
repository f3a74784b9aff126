using System.Net;
using Wiber.Client.Faults;

namespace Wiber.Admin.Faults;

/// <summary>Writes the timeline of a failed check as one HTML file without scripts or links. Every text is encoded.</summary>
internal static class TimelinePage
{
    private const int StepsMax = 2_000;
    private const int LaneHeight = 44;
    private const int ChartLeft = 90;
    private const int ChartWidth = 780;

    /// <summary>The width of a label's character in the chart, to skip labels that would overlap.</summary>
    private const int CharWidth = 7;

    private const string Style = """
        :root { color-scheme: light dark; --bad: light-dark(#b3261e, #ff8a80); --fault: light-dark(#8a5a00, #ffc857) }
        body { font: 15px/1.5 system-ui, sans-serif; max-width: 62rem; margin: 2rem auto; padding: 0 1rem }
        section { border-left: 4px solid var(--bad); padding-left: 1rem } pre { white-space: pre-wrap; overflow-wrap: anywhere }
        td, th { padding: 0 1rem 0 0; text-align: left; vertical-align: top } td:first-child { white-space: nowrap }
        svg { fill: currentColor; font-size: 12px } line { stroke: #8884 } g { color: gray }
        .Faults { color: var(--fault) } .suspect { color: var(--bad); font-weight: bold }
        """;

    public static string Write(
        DeliveryCheck check, DeliveryComparison comparison, IEnumerable<RaftEvent> elections, Dictionary<string, List<string>> logs)
    {
        DeliveryHistory history = comparison.History;
        TimelineStep[] all = [.. history.ListSteps(comparison.Suspects), .. ListLeaders(elections, history.StartUs)];
        TimelineStep[] steps = [.. all.OrderByDescending(IsProminent).Take(StepsMax).OrderBy(step => step.TimeUs)];
        string title = Encode($"Delivery of {check.Topic}{(check.Group is null ? "" : $" to {check.Group}")} failed");
        IEnumerable<string> findings = comparison.Verdict.Findings.Select(finding =>
            $"<section><h3>{Encode(finding.Cause)}</h3><pre>{Encode(string.Join('\n', finding.Steps))}</pre></section>");
        IEnumerable<string> rows = steps.Select(step =>
            $"<tr class=\"{ClassOf(step)}\"><td>{history.FormatTime(step.TimeUs)}<td>{step.Lane}<td>{Encode(step.Text)}");
        IEnumerable<string> details = logs.Select(log =>
            $"<details><summary>{Encode(log.Key)}</summary><pre>{Encode(string.Join('\n', log.Value))}</pre></details>");
        return FormattableString.Invariant($"""
            <!DOCTYPE html>
            <html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
            <title>{title}</title><style>{Style}</style>
            <h1>{title}</h1><p>{Encode(comparison.Verdict.Summary)}</p>
            <h2>Findings</h2>{string.Join('\n', findings)}
            <h2>Timeline</h2>
            <p>{steps.Length} of {all.Length} steps, from {DateTimeOffset.FromUnixTimeMilliseconds(history.StartUs / 1_000):u}.
            The messages of the findings are bold and red.</p>
            {DrawChart(steps, history)}
            <table><tr><th>Time<th>Lane<th>Step{string.Join('\n', rows)}</table>
            <h2>Logs of the nodes</h2>{string.Join('\n', details)}
            </html>
            """);
    }

    private static string Encode(string text) => WebUtility.HtmlEncode(text);

    private static bool IsProminent(TimelineStep step) => step.IsSuspect || step.Lane is TimelineLane.Faults or TimelineLane.Leaders;

    private static string ClassOf(TimelineStep step) => step.IsSuspect ? "suspect" : step.Lane.ToString();

    /// <summary>Followers report a leader too, which matters if that leader was killed. The first one was elected before the start.</summary>
    private static IEnumerable<TimelineStep> ListLeaders(IEnumerable<RaftEvent> elections, long startUs)
    {
        RaftEvent[] terms = [.. elections.Where(each => each.Leader is not null).OrderBy(each => each.TimeMs).DistinctBy(each => each.Term)];
        return terms.Skip(terms.Count(each => each.TimeMs * 1_000 <= startUs) - 1).Select(each =>
            new TimelineStep(Math.Max(each.TimeMs * 1_000, startUs), TimelineLane.Leaders, $"{each.Leader} leads term {each.Term}")
            {
                Label = each.Leader,
            });
    }

    private static string DrawChart(TimelineStep[] steps, DeliveryHistory history)
    {
        long endUs = steps.Select(step => step.TimeUs).Append(history.StartUs + 1_000).Max();
        TimelineLane[] lanes = Enum.GetValues<TimelineLane>();
        int bottom = (lanes.Length + 1) * LaneHeight;
        List<string> shapes = [];
        foreach (TimelineLane lane in lanes)
        {
            int y = ((int)lane + 1) * LaneHeight;
            shapes.Add($"<text y=\"{y + 4}\">{lane}</text><line x1=\"{ChartLeft}\" x2=\"{ChartLeft + ChartWidth}\" y1=\"{y}\" y2=\"{y}\"/>");
            long labelEnd = 0;

            // Suspects are drawn last, so that no other mark hides them.
            foreach (TimelineStep step in steps.Where(step => step.Lane == lane).OrderBy(IsProminent))
            {
                long x = ChartLeft + ((step.TimeUs - history.StartUs) * ChartWidth / (endUs - history.StartUs));
                string? label = IsProminent(step) && x >= labelEnd ? step.Label : null;
                labelEnd = label is null ? labelEnd : x + (label.Length * CharWidth);
                shapes.Add($"<g class=\"{ClassOf(step)}\"><title>{Encode(step.Text)}</title><circle cx=\"{x}\" cy=\"{y}\" "
                    + $"r=\"{(IsProminent(step) ? 5 : 2)}\"/><text x=\"{x - 5}\" y=\"{y - 10}\">{Encode(label ?? "")}</text></g>");
            }
        }

        return $"<svg role=\"img\" aria-label=\"The steps over time\" viewBox=\"0 0 1000 {bottom}\">{string.Join('\n', shapes)}"
            + $"<text x=\"{ChartLeft}\" y=\"{bottom - 10}\">0 s</text>"
            + $"<text x=\"{ChartLeft + ChartWidth}\" y=\"{bottom - 10}\" text-anchor=\"end\">{history.FormatTime(endUs)}</text></svg>";
    }
}
