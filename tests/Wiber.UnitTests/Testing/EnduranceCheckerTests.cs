using Wiber.Testing.Endurance;

namespace Wiber.UnitTests.Testing;

/// <summary>Each test spoils the records of a correct run in one way, and expects exactly one check to fail.</summary>
public sealed class EnduranceCheckerTests
{
    private const long MiB = 1 << 20;

    private readonly List<string> _lines =
    [
        "0 Expected producer t 0 -1 -1 producer",
        "0 Expected reader t 0 -1 -1 reader",
        "0 Expected group t 0 -1 -1 workers",
        "1000 Acked producer t 0 0 0 a=00",
        "1100 Acked producer t 1 0 1 a=11",
        "1200 Acked producer t 2 0 2 b=22",
        "1001 Read reader t 0 0 0 a=00",
        "1101 Read reader t 1 0 1 a=11",
        "1201 Read reader t 2 0 2 b=22",
        "1002 Done group t 0 0 0 a=00",
        "1102 Done group t 1 0 1 a=11",
        "1202 Done group t 2 0 2 b=22",
        "0 Expected auditor ledger 0 -1 -1 ledger-reader",
        "1000 Transaction teller ledger 1 -1 -1 Aborted",
        "1100 Transaction teller ledger 2 -1 -1 Aborted",
        "1101 Transaction teller ledger 2 -1 -1 Committed",
        "1102 Read auditor ledger 2 0 2 2 0 0 -5",
        "1102 Read auditor ledger 2 0 3 2 0 0 5",
        "1200 Committed teller orders 1 -1 -1 ",
        "0 Scheduled trial ticks 71 -1 -1 ",
        "0 Scheduled trial ticks 73 -1 -1 ",
        "0 Occurrence clock ticks 71 -1 -1 ",
        "0 Occurrence clock ticks 72 -1 -1 ",
        "0 Occurrence clock ticks 73 -1 -1 ",
        "0 StorageQuota hoarder h 100 -1 -1 ",
        "0 Admitted hoarder h 100 -1 -1 ",
        "0 Rejected hoarder h 100 -1 -1 ",
        "0 Diagnosis doctor * 10 1 1 ",
        "500 Disturbed n2 * 900 -1 -1 Node Margin",
        "500 Fault n2 * 800 -1 -1 Down",
        "600 Diagnosis doctor * 610 0 1 Node n2 does not respond\tMargin * none",
        $"0 Memory host1 * {100 * MiB} -1 -1 ",
        "0 Files host1 * 100 -1 -1 ",
        $"0 Disk host1 * {10 * MiB} -1 -1 ",
    ];

    [Fact]
    public void A_correct_run_passes() => AssertFailed();

    [Theory]
    [InlineData("1102 Done", "no job skipped")]
    [InlineData(" Done ", "no job skipped")]
    [InlineData("1101 Read", "no message lost")]
    [InlineData("1201 Read", "no message lost")]
    [InlineData("Read reader", "no message lost")]
    [InlineData("1200 Acked", "no message changed")]
    [InlineData("Read auditor", "no aborted read or lost commit")]
    [InlineData("0 0 -5", "no aborted read or lost commit")]
    [InlineData("Committed teller", "no aborted read or lost commit")]
    [InlineData("clock ticks 71", "no occurrence missed or doubled")]
    [InlineData("clock ticks 72", "no occurrence missed or doubled")]
    [InlineData("clock ticks 73", "no occurrence missed or doubled")]
    [InlineData("Scheduled", "no occurrence missed or doubled")]
    [InlineData("Rejected", "quotas hold")]
    [InlineData("Admitted", "quotas hold")]
    [InlineData("Memory", "memory bounded")]
    [InlineData("600 Diagnosis", "doctor misses no fault for 10 s")]
    [InlineData("Fault", "doctor misses no fault for 10 s")]
    [InlineData("Disturbed", "doctor raises no false alarm")]
    [InlineData("doctor * 10 ", "doctor raises no false alarm")]
    public void Missing_records_fail(string part, string check)
    {
        _lines.RemoveAll(line => line.Contains(part, StringComparison.Ordinal));

        AssertFailed(check);
    }

    [Theory]
    [InlineData("700 Diagnosis doctor * 710 1 1 ", "doctor claims the true margin")]
    [InlineData("1300 Read reader t 2 0 2 b=22", "no message duplicated")]
    [InlineData("1300 Read reader t 3 0 3 b=33", "no message changed")]
    [InlineData("1300 Done group t 2 0 2 b=99", "no message changed")]
    [InlineData("1300 Done group t 2 0 3 b=22", "no message changed")]
    [InlineData("1001 Done group t 1 0 1 a=11", "no message reordered")]
    [InlineData("1400 Due producer t 2 -1 -1 200", "no message early")]
    [InlineData("1300 Read auditor ledger 1 1 0 1 0 0 -5", "no aborted read or lost commit")]
    [InlineData("1050 Scanned backup t 0 -1 -1 ", "no message lost")]
    [InlineData("0 Expected idle u 0 -1 -1 producer", "every event and process ran")]
    [InlineData("1300 Problem trial * 0 -1 -1 n2 stopped by itself", "every event and process ran")]
    [InlineData("1300 Occurrence clock ticks 72 -1 -1 ", "no occurrence missed or doubled")]
    [InlineData("1300 Occurrence clock ticks 74 -1 -1 ", null)]
    [InlineData("1300 Admitted hoarder h 201 -1 -1 ", "quotas hold")]
    [InlineData("0 RateQuota hoarder h 20 -1 -1 ", "quotas hold")]
    [InlineData("0 RateQuota hoarder h 30 -1 -1 ", null)]
    [InlineData("1300 Files host1 * 1001 -1 -1 ", "open files bounded")]
    [InlineData("1300 Done group t 0 0 0 a=00", null)]
    [InlineData("900 Scanned backup t 0 -1 -1 ", null)]
    public void An_additional_record_fails_unless_it_is_allowed(string line, string? check)
    {
        _lines.Add(line);

        AssertFailed(check);
    }

    [Fact]
    public void A_reader_must_get_a_partition_in_order()
    {
        _lines.Reverse(_lines.IndexOf("1001 Read reader t 0 0 0 a=00"), 2);

        AssertFailed("no message reordered");
    }

    [Theory]
    [InlineData("1001 Read", "a=11", null)]
    [InlineData("1101 Read", "a=11", "no message lost")]
    [InlineData("Read reader t 0|1101 Read", "a=11", "no message lost")]
    [InlineData("Read reader t 0|1101 Read", "a=", null)]
    [InlineData("1101 Read", "a=", "no message lost")]
    public void Compaction_may_remove_only_superseded_and_deleted_keys(string removed, string latest, string? check)
    {
        _lines.Add("0 Compacted trial t 0 -1 -1 ");
        _lines.RemoveAll(line => removed.Split('|').Any(part => line.Contains(part, StringComparison.Ordinal)));
        Replace("a=11", latest);

        AssertFailed(check);
    }

    [Theory]
    [InlineData("1200 Acked", "", "no pause over 5 s")]
    [InlineData("1201 Read", "", "no pause over 5 s")]
    [InlineData("1202 Done", "", "no pause over 5 s")]
    [InlineData("1201 Read", "2000 Outage * * 5000", null)]
    [InlineData("1201 Read", "2000 Outage reader * 5000", null)]
    [InlineData("1201 Read", "2000 Outage producer * 5000", "no pause over 5 s")]
    [InlineData("1201 Read", "2000 Outage * * 4000|2000 Outage * * 4000", "no pause over 5 s")]
    public void A_pause_counts_without_the_time_of_outages(string late, string outages, string? check)
    {
        Replace(late, $"9000{late[4..]}");
        _lines.AddRange(outages.Split('|', StringSplitOptions.RemoveEmptyEntries).Select(outage => $"{outage} -1 -1 "));

        AssertFailed(check);
    }

    [Theory]
    [InlineData("5000 Done group t 0 0 0 a=00")]
    [InlineData("1300 Acked producer t 3 1 0 c=33|1301 Read reader t 3 1 0 c=33|5000 Done group t 3 1 0 c=33")]
    public void A_repeated_job_or_another_partition_does_not_end_a_pause(string lines)
    {
        Replace("1202 Done", "9000 Done");
        _lines.AddRange(lines.Split('|'));

        AssertFailed("no pause over 5 s");
    }

    [Theory]
    [InlineData(6_300, null)]
    [InlineData(6_301, "no pause over 5 s")]
    public void A_reader_waits_for_a_delayed_message_from_its_acknowledgement_plus_its_delay(long readMs, string? check)
    {
        _lines.Add("1200 Due producer t 2 -1 -1 100");
        Replace("1201 Read", $"{readMs} Read");

        AssertFailed(check);
    }

    [Fact]
    public void Jobs_of_a_key_that_finish_in_one_millisecond_must_be_in_order()
    {
        Replace("1002 Done", "1102 Done");
        _lines.Reverse(_lines.IndexOf("1102 Done group t 0 0 0 a=00"), 2);

        AssertFailed("no message reordered");
    }

    [Theory]
    [InlineData(30_000, null)]
    [InlineData(90_000, "no pause over 5 s")]
    public void Transactions_must_resume_within_a_minute(long ms, string? check)
    {
        _lines.AddRange([$"{ms} Transaction teller ledger 2 -1 -1 Committed"]);
        Replace(" teller ", " kafka-teller ");

        AssertFailed(check);
    }

    [Theory]
    [InlineData("Memory", 120 * MiB, null)]
    [InlineData("Memory", 200 * MiB, "memory flat")]
    [InlineData("Files", 200, "open files flat")]
    [InlineData("Disk", 20 * MiB, "disk use flat")]
    public void A_long_run_must_not_grow(string kind, long last, string? check)
    {
        _lines.Add($"7200000 {kind} host1 * {last} -1 -1 ");

        AssertFailed(check);
    }

    [Theory]
    [InlineData(10 * MiB, null)]
    [InlineData(20 * MiB, "disk use flat")]
    public void A_new_disk_may_grow_to_the_size_of_the_others(long last, string? check)
    {
        _lines.AddRange([$"0 Disk host4 * {MiB} -1 -1 ", $"7200000 Disk host4 * {last} -1 -1 "]);

        AssertFailed(check);
    }

    [Theory]
    [InlineData(new[] { 50, 60, 62 }, null)]
    [InlineData(new[] { 50, 60, 64 }, "memory flat")]
    [InlineData(new[] { 50, 60 }, "memory flat")]
    public void The_anonymous_memory_of_the_long_lived_node_must_level_off_even_if_its_rss_is_flat(int[] thirds, string? check)
    {
        _lines.AddRange([$"3600000 Memory host1 * {100 * MiB} -1 -1 ", $"7200000 Memory host1 * {100 * MiB} -1 -1 "]);
        _lines.AddRange(thirds.Select((size, third) => $"{third * 3_600_000} AnonymousMemory host1 * {size * MiB} -1 -1 "));

        AssertFailed(check);
    }

    private void Replace(string part, string replacement)
    {
        for (int i = 0; i < _lines.Count; i++)
        {
            _lines[i] = _lines[i].Replace(part, replacement, StringComparison.Ordinal);
        }
    }

    private void AssertFailed(string? check = null) => Assert.Equal(
        check is null ? [] : [check],
        EnduranceChecker.Check(new EnduranceHistory([.. _lines.Select(Observation.Parse)]))
            .Where(verdict => verdict.Findings.Count > 0).Select(verdict => verdict.Check));
}
