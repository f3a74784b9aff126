using System.Globalization;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;
using Wiber.Testing.Jobs;

namespace Wiber.Trials.Workers;

/// <summary>
/// Cancels, postpones, limits and schedules jobs during the workers trial, and checks the effects and the queue's counts. Its own jobs
/// have negative numbers, which <see cref="JobChecker"/> ignores.
/// </summary>
internal sealed class QueueSteering(TestCluster cluster, string folder)
{
    private const string ScheduleName = "every-second";
    private const int Scheduled = -1;
    private const int Limit = 6;
    private const int PostponeMs = 1_500;
    private const int EndlessMs = 3_600_000;
    private const int Expiring = 60;
    private const int Unfinished = 40;
    private const long AcknowledgementUs = 5_000_000;

    private readonly WiberClient _client = cluster.Client;
    private readonly Dictionary<int, long> _cancelledAt = [];
    private readonly List<string> _findings = [];
    private long _limitedUntil;

    public static Job Plan(Job job) => job.Number % 100 == 7 ? job with { PostponeMs = PostponeMs } : job;

    /// <summary>Steers the queue while the trial publishes, and lifts the limit after a time.</summary>
    public async Task RunAsync(Func<Task> publish, TimeSpan limitedFor)
    {
        await _client.LimitQueueAsync(JobPlan.Group, Limit);
        await _client.CreateScheduleAsync(
            ScheduleName, "* * * * * *", JobPlan.Topic, ToMessage(Scheduled, 1), new ScheduleOptions { Missed = MissedRuns.All });
        Task publishing = Task.WhenAll(publish(), LiftLimitAsync(limitedFor));
        for (int number = Scheduled - 1; !publishing.IsCompleted; number--)
        {
            await CancelAsync(number, whileRunning: number % 2 == 0);
            await Task.Delay(500);
        }

        await publishing;
        await _client.RemoveScheduleAsync(ScheduleName);
    }

    /// <summary>Returns the findings. The workers must have drained the queue and stopped.</summary>
    public async Task<List<string>> CheckAsync(JobHistory history)
    {
        CheckRecords(history);
        int scheduled = await CheckScheduleAsync(history);
        await ExpireAsync();
        await _client.PublishAsync(JobPlan.Topic, [.. Enumerable.Repeat(ToMessage(Scheduled, 1), Unfinished)]);

        GroupDescription queue = await _client.GetGroupAsync(JobPlan.Group);
        (QueueJobs jobs, long published) = (queue.Jobs!, queue.Partitions.Sum(each => each.EndOffset));
        long[] counts = [jobs.Done, jobs.Dead, jobs.Cancelled, jobs.Expired, jobs.Waiting + jobs.Running + jobs.Retrying];
        int dead = history.DeadLetters.Count;
        long[] expected = [history.Jobs.Count - dead + scheduled, dead, _cancelledAt.Count, Expiring, Unfinished];
        Console.WriteLine($"{published} published; done + dead + cancelled + expired + unfinished: {string.Join(" + ", counts)}");
        Require(counts.Sum() == published && counts.SequenceEqual(expected), $"the counts should be {string.Join(" + ", expected)}");
        return _findings;
    }

    private static OutgoingMessage ToMessage(int number, int ms) => OutgoingMessage.Text(JsonSerializer.Serialize(new Job(number, ms, 0)));

    /// <summary>Retention keeps unfinished jobs, so they expire only if their topic is emptied.</summary>
    private async Task ExpireAsync()
    {
        await _client.PublishAsync(JobPlan.Topic, [.. Enumerable.Repeat(ToMessage(Scheduled, 1), Expiring)]);
        Uri leader = cluster.Address(await cluster.WaitForLeaderAsync()).ClientUri;
        using HttpClient http = cluster.CreateHttpClient();
        using HttpResponseMessage emptied = await http.DeleteAsync(new Uri(leader, $"/v1/topics/{JobPlan.Topic}/messages"));
        emptied.EnsureSuccessStatusCode();
        await TestCluster.WaitUntilAsync(async () => (await _client.GetGroupAsync(JobPlan.Group)).Lag == 0, "the jobs to expire");
    }

    private async Task LiftLimitAsync(TimeSpan after)
    {
        await Task.Delay(after);
        _limitedUntil = JobHistory.Now;
        await _client.LimitQueueAsync(JobPlan.Group, 0);
    }

    /// <summary>Publishes a job that would outlast the trial, so it ends only if the cancellation reaches it.</summary>
    private async Task CancelAsync(int number, bool whileRunning)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        PublishAnswer stored = await _client.PublishAsync(JobPlan.Topic, ToMessage(number, EndlessMs));
        JobRange[] job = [new() { Topic = stored.Topic, Partition = stored.Partition, Offset = stored.Offset!.Value }];
        while (whileRunning
            && (await _client.GetJobsAsync(JobPlan.Group, "running", limit: 1_000)).Jobs.All(each => each.Offset != stored.Offset))
        {
            await Task.Delay(200, deadline.Token);
        }

        await _client.CancelJobsAsync(JobPlan.Group, job);
        string state = (await _client.WaitForJobsAsync(JobPlan.Group, job, cancellationToken: deadline.Token))[0].State;
        _cancelledAt[number] = JobHistory.Now;
        Require(state == "cancelled", $"job {number} was cancelled, but is {state}");
    }

    private void CheckRecords(JobHistory history)
    {
        ILookup<int, RecordedAttempt> attempts = history.Attempts.ToLookup(each => each.Job);
        foreach ((int number, long time) in _cancelledAt)
        {
            Require(attempts[number].All(each => each.Began < time), $"job {number} began after its cancellation");
        }

        RecordedAttempt[] postponed = RecordedAttempt.Parse(Directory.EnumerateFiles(folder, "*.postponed").SelectMany(File.ReadLines));
        foreach (RecordedAttempt first in postponed)
        {
            // The tolerance covers the difference between this clock and cluster time.
            Require(
                attempts[first.Job].All(each => each.Began > first.Began + ((PostponeMs - 100) * 1_000))
                    || history.Stops.Any(stop => stop.IsKill && stop.Worker == first.Worker && stop.Time < first.Began + AcknowledgementUs),
                $"job {first.Job} ran before its postponement had passed");
        }

        RecordedAttempt[] limited = [.. history.Attempts.Where(each => each.Began < _limitedUntil)];
        int peak = limited.Select(at => limited.Count(each => each.Began <= at.Began && at.Began < each.Ended)).DefaultIfEmpty().Max();
        Require(peak <= Limit, $"{peak} jobs ran at once, but the limit was {Limit}");
        Console.WriteLine(
            $"{_cancelledAt.Count} jobs were cancelled, {_cancelledAt.Keys.Count(attempts.Contains)} of them while running; "
            + $"{postponed.Length} were postponed; at most {peak} ran at once under a limit of {Limit}");
    }

    /// <summary>Returns the number of scheduled jobs.</summary>
    private async Task<int> CheckScheduleAsync(JobHistory history)
    {
        DateTimeOffset[] times =
        [
            .. (await cluster.ReadAllAsync(await cluster.WaitForLeaderAsync(), JobPlan.Topic))
                .Select(message => message.Headers?.GetValueOrDefault("wiber-schedule-time")).OfType<string>()
                .Select(time => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture)),
        ];
        foreach ((DateTimeOffset time, DateTimeOffset next) in times.Zip(times.Skip(1)))
        {
            Require(next == time.AddSeconds(1), $"the occurrence after {time:T} was {next:T}");
        }

        int runs = history.Attempts.Count(each => each is { Job: Scheduled, Succeeded: true });
        Console.WriteLine($"{times.Length} scheduled jobs succeeded {runs} times");
        Require(times.Length > 0 && runs >= times.Length, "a scheduled job did not run");
        return times.Length;
    }

    private void Require(bool condition, string finding)
    {
        if (!condition)
        {
            _findings.Add(finding);
        }
    }
}
