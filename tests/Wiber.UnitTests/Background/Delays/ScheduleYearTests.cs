using Cronos;
using Wiber.Client.Api;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Background.Delays;

/// <summary>
/// Simulates the year 2027 with leader kills and clock jumps. The expected occurrences come from Cronos, with zones that are
/// defined here, so they share neither the node's zone data nor its handling of daylight saving time.
/// </summary>
public sealed class ScheduleYearTests
{
    private static readonly Dictionary<string, TimeZoneInfo> Zones = new()
    {
        ["Europe/Berlin"] = Zone(1, 60, Sunday(3, 5, 2), Sunday(10, 5, 3)),
        ["Eastern Standard Time"] = Zone(-5, 60, Sunday(3, 2, 2), Sunday(11, 1, 2)),
        ["Australia/Lord_Howe"] = Zone(10.5, 30, Sunday(10, 1, 2), Sunday(4, 1, 2)),
    };

    private static readonly string[] Expressions =
        ["30 2 * * *", "0,45 1,2,3 * * SUN", "*/20 1-3 * 3,4,10,11 SUN", "59 59 1 * * SUN", "0 0 L * *"];

    /// <summary>A forward jump is like downtime, so only <see cref="MissedRuns.All"/> must run every occurrence after a long one.</summary>
    [Theory]
    [InlineData(MissedRuns.All, 3 * 86_400)]
    [InlineData(MissedRuns.Once, 60)]
    public void No_occurrence_of_a_year_is_missed_or_doubled(MissedRuns missed, int forwardSecondsMax)
    {
        var random = new Random((int)missed);
        var bench = new DeliveryBench();
        DateTimeOffset start = bench.Now;
        var schedules = Zones.Keys.SelectMany(zone => Expressions.Select(cron => (Cron: cron, Zone: zone))).Index().ToList();
        schedules.ForEach(each => bench.Put($"s{each.Index}", each.Item.Cron, each.Item.Zone, missed));
        while (bench.Now < start.AddYears(1))
        {
            if (random.Next(20) == 0)
            {
                // Before the start there are further occurrences, which the schedules would run.
                bench.Now = bench.Now.AddSeconds(-Math.Min(random.Next(3 * 86_400), (bench.Now - start).TotalSeconds));
                bench.Run();
            }

            bench.Now = DeliveryBench.ToTime(bench.Broker.Schedules.NextDueUs!.Value)
                .AddSeconds(random.Next(30) == 0 ? random.Next(forwardSecondsMax) : 0);
            Proposal[] inFlight = random.Next(10) == 0 ? bench.Plan() : [];
            if (inFlight.Length > 0 && random.Next(3) > 0)
            {
                // The leader dies when some of its entries are replicated.
                Array.ForEach(inFlight[..random.Next(inFlight.Length + 1)], proposal => bench.Commit(proposal));
                bench.ReplaceLeader();
                bench.Checkpoint();
                inFlight = [];
            }

            // A proposal that timed out can still be appended after its retry.
            bench.Run();
            Array.ForEach(inFlight, proposal => bench.Commit(proposal));
        }

        Assert.InRange((int)bench.Log.Term.Value, 50, 1_000);
        Assert.All(schedules, each => Assert.Equal(
            CronExpression.Parse(each.Item.Cron, each.Item.Cron.Split(' ').Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard)
                .GetOccurrences(start, bench.Now, Zones[each.Item.Zone], fromInclusive: false, toInclusive: true),
            bench.RunsOf($"s{each.Index}")));
        Assert.Equal(365, bench.RunsOf("s0").Count(time => time.Year == start.Year));
    }

    private static TimeZoneInfo.TransitionTime Sunday(int month, int week, int hour) =>
        TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(hour), month, week, DayOfWeek.Sunday);

    private static TimeZoneInfo Zone(double hours, int savingMinutes, TimeZoneInfo.TransitionTime start, TimeZoneInfo.TransitionTime end)
    {
        var rule = TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue, DateTime.MaxValue.Date, TimeSpan.FromMinutes(savingMinutes), start, end);
        return TimeZoneInfo.CreateCustomTimeZone("test", TimeSpan.FromHours(hours), null, null, null, [rule]);
    }
}
