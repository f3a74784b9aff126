using Wiber.Testing.Jobs;

namespace Wiber.UnitTests.Testing;

/// <summary>The checker of the workers trial accepts correct records, and reports each kind of altered record.</summary>
public sealed class JobCheckerTests
{
    // Jobs 1 and 2 share a key. Job 3 is a dead letter after two failures. Worker c is killed at 500 and d is stopped at 600.
    private const string One = "a 1 10;a 1 10 20 ok";
    private const string Two = "b 2 30;b 2 30 40 ok";
    private const string Three = "a 3 50 55 failed;b 3 60 65 failed";

    private static readonly JobHistory Correct = new(
        [new(1, "k", 0, 1_000), new(2, "k", 0, 1_000), new(3, null, 0, 100)],
        Parse($"{One};{Two};{Three}"),
        [new("c", 500, IsKill: true), new("d", 600, IsKill: false)],
        DeadLetters: [3],
        AttemptLimit: 2,
        IsQueue: false);

    [Theory]
    [InlineData(true, $"{One};{Two}")]
    [InlineData(true, $"a 1 2 5 failed;{One};{Two}")]
    [InlineData(true, $"{One};c 2 30;a 2 510 520 ok")]
    [InlineData(true, $"{One};c 2 480 490 ok;a 2 510 520 ok")]
    [InlineData(false, $"{One};{Two};a 1 200 210 ok;a 2 220 230 ok")]
    public void Retries_crashes_and_replays_of_a_group_are_accepted(bool isQueue, string records) =>
        Assert.Empty(JobChecker.Check(Correct with { IsQueue = isQueue, Attempts = Parse($"{records};{Three}") }));

    [Theory]
    [InlineData(false, One, JobViolation.Unfinished, 2)]
    [InlineData(false, $"{One};b 2 30", JobViolation.Unfinished, 2)]
    [InlineData(false, $"{One};b 2 30 40 failed", JobViolation.Unfinished, 2)]
    [InlineData(false, $"{One};{Two};a 3 70 75 ok", JobViolation.WrongDeadLetter, 3)]
    [InlineData(false, $"{One};{Two};a 2 1001 1010 ok", JobViolation.BeganAfterAcknowledgement, 2)]
    [InlineData(false, $"{One};{Two};a 3 101", JobViolation.BeganAfterAcknowledgement, 3)]
    [InlineData(false, $"{One};b 2 30 1001 ok", JobViolation.AcknowledgedEarly, 2)]
    [InlineData(false, $"{One};{Two};a 2 35 45 ok", JobViolation.Overlap, 2)]
    [InlineData(false, $"{One};c 2 30;a 2 490 495 ok", JobViolation.Overlap, 2)]
    [InlineData(false, $"{One};b 2 2 5 ok", JobViolation.OutOfOrder, 2)]
    [InlineData(false, $"a 1 10 20 failed;{Two};a 1 50 60 ok;a 2 70 80 ok", JobViolation.OutOfOrder, 2)]
    [InlineData(false, $"{One};{Two};a 1 200 210 ok", JobViolation.OutOfOrder, 2)]
    [InlineData(true, "c 1 10 20 ok;c 2 30 40 ok;a 1 510 520 ok;a 2 530 540 ok", JobViolation.OutOfOrder, 2)]
    [InlineData(true, $"{One};{Two};a 2 510 520 ok", JobViolation.Repeated, 2)]
    [InlineData(true, $"{One};c 2 30 40 ok;a 2 50 60 ok", JobViolation.Repeated, 2)]
    [InlineData(true, $"{One};d 2 30 40 ok;a 2 610 620 ok", JobViolation.Repeated, 2)]
    public void Altered_records_are_reported(bool isQueue, string records, JobViolation violation, int job) =>
        AssertFinding(Correct with { IsQueue = isQueue, Attempts = Parse($"{records};{Three}") }, violation, job);

    [Fact]
    public void A_dead_letter_must_have_used_up_its_attempts_and_a_kill_accounts_for_one()
    {
        JobHistory oneShort = Correct with { AttemptLimit = 3 };
        JobHistory killed = oneShort with { Stops = [new("c", 57, IsKill: true)] };

        AssertFinding(oneShort, JobViolation.WrongDeadLetter, 3);
        Assert.Empty(JobChecker.Check(killed));
        AssertFinding(killed with { AttemptLimit = 1, Attempts = Parse($"{One};{Two};c 3 50") }, JobViolation.WrongDeadLetter, 3);
    }

    [Fact]
    public void A_failed_job_has_exactly_one_dead_letter()
    {
        AssertFinding(Correct with { DeadLetters = [] }, JobViolation.Unfinished, 3);
        AssertFinding(Correct with { DeadLetters = [3, 3] }, JobViolation.WrongDeadLetter, 3);
    }

    [Fact]
    public void A_finished_job_must_be_acknowledged() =>
        AssertFinding(Correct with { Jobs = [new(1, null, 0, null)] }, JobViolation.NotAcknowledged, 1);

    [Fact]
    public void A_crash_does_not_excuse_the_repeat_of_a_job_that_finished_long_before()
    {
        RecordedAttempt[] attempts = Parse("c 1 10 20 ok;a 1 7000000 7000010 ok");
        var history = new JobHistory([new(1, null, 0, 8_000_000)], attempts, [new("c", 6_000_000, true)], [], 2, IsQueue: true);

        AssertFinding(history, JobViolation.Repeated, 1);
    }

    [Fact]
    public void A_malformed_record_is_rejected() => Assert.Throws<FormatException>(() => Parse("a 1 10 20"));

    private static RecordedAttempt[] Parse(string records) => RecordedAttempt.Parse(records.Split(';'));

    private static void AssertFinding(JobHistory history, JobViolation violation, int job)
    {
        JobFinding finding = Assert.Single(JobChecker.Check(history));
        Assert.Equal((violation, job), (finding.Violation, finding.Job));
    }
}
