using System.Runtime.CompilerServices;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.FrontEndTests.Tui.Monitor;
using Wiber.Protocol.Api.Groups;
using Wiber.Tui.Formatting;
using Wiber.Tui.Verbs;

namespace Wiber.FrontEndTests.Tui;

/// <summary>
/// Goal: what the CLI's default views show in a terminal. Method: a made-up night is formatted at two widths, and compared with a file
/// in Transcripts. As in <see cref="ScreenTests"/>, WIBER_SCREENS=rewrite writes the files instead.
/// </summary>
public sealed class TranscriptTests
{
    [Theory]
    [InlineData("good", 80)]
    [InlineData("good", 120)]
    [InlineData("bad", 80)]
    [InlineData("bad", 120)]
    public void Every_view_fits_and_looks_as_in_its_file(string night, int width)
    {
        var palette = new Palette(false, width) { Zone = TimeZoneInfo.CreateCustomTimeZone("UTC+1", TimeSpan.FromHours(1), null, null) };
        string[] lines =
        [
            .. ListViews(new SampleNight(isBad: night == "bad"), palette)
                .SelectMany(view => view.Lines.Prepend($"$ wiber {view.Command}").Append("")),
        ];

        ScreenFile.Verify(PathOf($"{night}-night-{width}.txt"), string.Join('\n', lines), nameof(TranscriptTests));
        Assert.All(lines, line => Assert.InRange(TextColumns.Width(line), 0, width));
    }

    [Theory]
    [InlineData("done", 80, "sent")]
    [InlineData("dead", 80, "since")]
    [InlineData("done", null, "since")]
    public void A_publish_time_is_labelled_as_sent_unless_a_script_reads_it(string state, int? width, string label)
    {
        var job = new QueueJob { Queue = "mail", Topic = "mail", State = state, Since = SampleNight.Now };

        string[] labels = [.. JobsText.ToDetails(job, new Palette(false, width)).Select(line => line.Split(' ')[0])];

        Assert.Equal(label, Assert.Single(labels, each => each is "sent" or "since"));
    }

    [Fact]
    public async Task The_first_help_is_one_short_screen_and_the_whole_help_has_every_command()
    {
        string first = (await ConsoleRun.OfAsync(["--help"])).Output.ReplaceLineEndings("\n");
        string whole = (await ConsoleRun.OfAsync(["--help", "--all"])).Output;

        ScreenFile.Verify(PathOf("help.txt"), first, nameof(TranscriptTests));
        Assert.InRange(first.Count(each => each == '\n'), 1, 50);
        Assert.All((first + whole).Split('\n'), line => Assert.InRange(line.TrimEnd().Length, 0, 80));
        Assert.Matches(@"(?s)\n  transactions .*\n  heal .*--token-file", whole);
        Assert.Equal(first, (await ConsoleRun.OfAsync(["help"])).Output.ReplaceLineEndings("\n"));
    }

    private static (string Command, IEnumerable<string> Lines)[] ListViews(SampleNight night, Palette palette)
    {
        TextTable letters = DeadVerb.CreateTable();
        letters.Add(DeadVerb.ToRow(night.Letter));
        QueueSummary queue = night.Queues[0];
        return
        [
            ("up", ClusterStatusText.Short(night.Status, palette)),
            ("status", ClusterStatusText.Full(night.Status, palette)),
            ("doctor", DoctorText.Lines(night.Findings, palette)),
            ("time", TimeText.Of(night.Time, palette)),
            ("queue list", QueuesText.ToTable(night.Queues, palette)),
            ($"queue show {queue.Queue}", QueuesText.ToDetails(night.Declared, queue, palette)),
            ($"jobs {queue.Queue} --since 12h", JobsText.ToTable(night.Jobs.Where(job => job.Queue == queue.Queue), palette, false, SampleNight.Now)),
            ("jobs --since 12h", JobsText.ToTable(night.Jobs, palette, needsQueue: true, SampleNight.Now)),
            ($"jobs show {JobNames.Of(night.Jobs[0])}", JobsText.ToDetails(night.Jobs[0], palette, "reading 2,000 rows")),
            ("schedule", SchedulesText.ToTable(night.Schedules, palette)),
            ("schedule history nightly", SchedulesText.ToHistory(night.Schedules[0], palette, SampleNight.Now)),
            ("worker status", WorkerVerb.ToTable(night.Workers, palette)),
            ("topics", TopicsText.Of(night.Topics, palette)),
            ("topics describe orders", TopicText.Of(night.Topics[0], palette)),
            ("groups", GroupsText.Of(night.Groups, palette)),
            ("groups describe billing", GroupsText.Of(night.Group, palette)),
            ("dead list orders.dead", letters.Lines(palette)),
        ];
    }

    private static string PathOf(string file, [CallerFilePath] string thisFile = "") =>
        Path.Combine(Path.GetDirectoryName(thisFile)!, "Transcripts", file);
}
