using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures;
using Wiber.Protocol.Api;
using Wiber.Protocol.Text;
using Wiber.Testing;
using Wiber.Tui.Formatting;
using Wiber.Tui.Verbs;

namespace Wiber.FrontEndTests.Tui;

/// <summary>
/// Goal: the CLI reads the times and durations that it prints as the same value. Method: seeded values are printed by each view, in
/// a terminal and in a pipe, and parsed as an option. The tests change the time zone of the process.
/// </summary>
[Collection(nameof(Alone))]
public sealed partial class PrintedValueTests : IDisposable
{
    /// <summary>Each zone has a time at which its clocks go back, if they ever do.</summary>
    private static readonly (string Name, DateTimeOffset Change)[] Zones =
    [
        ("UTC", new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero)),
        ("America/New_York", new(2027, 11, 7, 6, 0, 0, TimeSpan.Zero)),
        ("Europe/Berlin", new(2027, 10, 31, 1, 0, 0, TimeSpan.Zero)),
        ("Australia/Lord_Howe", new(2027, 4, 3, 15, 0, 0, TimeSpan.Zero)),
        ("Asia/Kathmandu", new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero)),
        ("Pacific/Kiritimati", new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero)),
    ];

    private readonly string? _zone = Environment.GetEnvironmentVariable("TZ");

    public void Dispose() => UseZone(_zone);

    [UnixFact("TZ selects the time zone")]
    public void A_printed_time_is_read_as_the_same_instant()
    {
        for (int seed = 0; seed < SeededSearch.Scale(2_000); seed++)
        {
            var random = new Random(seed);
            (string zone, DateTimeOffset change) = Zones[random.Next(Zones.Length)];
            int minutesMax = seed % 2 == 0 ? 90 : 1_000_000;
            DateTimeOffset time = change.AddMinutes(random.Next(-minutesMax, minutesMax)).AddSeconds(random.Next(2) * random.Next(60));
            UseZone(zone);
            foreach (int? width in (int?[])[null, 200])
            {
                foreach ((string view, IEnumerable<string> lines) in Print(time, Zones[random.Next(Zones.Length)].Name, new Palette(false, width)))
                {
                    string text = string.Join('\n', lines);
                    string place = $"seed {seed}, {view} in {zone}: {text}";
                    string[] printed = [.. Time().Matches(text).Select(match => match.Value)];
                    Assert.True(printed.Length > 0, place);
                    foreach (string each in printed)
                    {
                        // Only a terminal omits the year, and such a time is rejected.
                        bool isShort = width is not null && each[2] == '-';
                        Assert.True(FilterOptions.ParseTime(each, time) == (isShort ? null : time), $"{each} is not {time:u}; {place}");
                    }
                }
            }
        }
    }

    [Fact]
    public void The_next_run_of_a_schedule_is_read_with_its_weekday() => Assert.Equal(
        new DateTimeOffset(2027, 1, 11, 2, 0, 0, TimeSpan.FromHours(9)), FilterOptions.ParseTime("Mon 2027-01-11 02:00:00+09:00", default));

    [Fact]
    public void A_printed_duration_is_read_as_the_same_duration()
    {
        long[] units = [1, 1_000, 60_000, 3_600_000, 86_400_000];
        for (int seed = 0; seed < SeededSearch.Scale(20_000); seed++)
        {
            var random = new Random(seed);
            long exact = random.Next(1_000) * units[random.Next(units.Length)];
            int unit = random.Next(2, units.Length);
            long twoUnits = (random.Next(1, 24) * units[unit]) + (random.Next(24) * units[unit - 1]);

            Assert.True(Quantity.TryParseTime(Quantity.Time(exact), out long ms) && ms == exact, Quantity.Time(exact));
            Assert.True(Quantity.TryParseTime(Quantity.RoughTime(twoUnits), out ms) && ms == twoUnits, Quantity.RoughTime(twoUnits));
        }
    }

    [Theory]
    [InlineData("2027-01-04 17:25:18 UTC")]
    [InlineData("2027-01-04 17:25:18.000000 UTC")]
    public void The_times_of_the_doctor_and_the_monitor_are_read(string text) =>
        Assert.Equal(new DateTimeOffset(2027, 1, 4, 17, 25, 18, TimeSpan.Zero), FilterOptions.ParseTime(text, default));

    private static (string View, IEnumerable<string> Lines)[] Print(DateTimeOffset time, string scheduleZone, Palette palette)
    {
        bool isTerminal = palette.Width is not null;
        var message = new Message { Topic = "t", Partition = 0, Offset = 0, Timestamp = time, Payload = JsonSerializer.SerializeToElement("x") };
        var job = new QueueJob { Queue = "q", Topic = "q", State = "waiting", Since = time };
        var run = new ScheduleRun { Id = "run", Time = time, Job = new() { Topic = "q", Partition = 0, Offset = 0 }, Queue = "q" };
        var schedule = new Schedule(JsonSerializer.SerializeToElement(new
        {
            name = "s", cron = "* * * * *", timeZone = scheduleZone, topic = "q", missed = "once", paused = false, nextRun = time, lastRun = time,
            error = (string?)null,
            recentRuns = new[] { JsonSerializer.SerializeToElement(run, WiberJsonContext.Default.ScheduleRun) },
        }));
        return
        [
            ("receive", [MessageLine.Of(message, isTerminal)]),
            ("receive --json", [JsonLine.Of(message)]),
            ("send --delay", [MessageLine.Of(new PublishAnswer { Topic = "t", Partition = 0, DeliverAt = time }, isTerminal)]),
            ("jobs", JobsText.ToTable([job], palette, needsQueue: false, time)),
            ("jobs show", JobsText.ToDetails(job, palette)),
            ("jobs --causes", CausesText.ToTable([new() { Id = "c", Queue = "q", Text = "x", FirstFailedAt = time, LastFailedAt = time }], palette, false)),
            ("queue history", HistoryText.ToTable([new() { Start = time }], palette)),
            ("schedule", SchedulesText.ToTable([schedule], palette)),
            ("schedule history", SchedulesText.ToHistory(schedule, palette, time)),
        ];
    }

    private static void UseZone(string? name)
    {
        Environment.SetEnvironmentVariable("TZ", name);
        TimeZoneInfo.ClearCachedData();
    }

    [GeneratedRegex(@"(\d{4}-)?\d\d-\d\d[ T]\d\d:\d\d(:\d\d(\.\d+)?)?(Z| ?[+-]\d\d:\d\d)?")]
    private static partial Regex Time();
}
