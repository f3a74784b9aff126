using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Hosting;

namespace Wiber.Client.Hosting;

/// <summary>
/// Finds the schedules of the application's queues whose jobs have no handler. It polls, because a health probe has no time for
/// a request to the leader.
/// </summary>
internal sealed class ScheduleWatch(WiberClient client, Declarations declarations, DeployTiming timing) : BackgroundService
{
    private readonly ConcurrentDictionary<string, JobRouter> _workers = new(StringComparer.Ordinal);
    private volatile string[] _problems = [];

    public string[] Problems => _problems;

    public void AddWorker(string queue, JobRouter router) => _workers.TryAdd(queue, router);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await declarations.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                _problems = await FindProblemsAsync(stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error) when (error is WiberApiException || stoppingToken.IsCancellationRequested)
            {
                // The health check reports an outage itself.
            }

            await Task.Delay(timing.ScheduleCheck, client.Time, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static bool LacksHandler(JobRouter router, Schedule schedule)
    {
        try
        {
            return schedule.Message is { ValueKind: JsonValueKind.Object } job
                && router.Find(Schedule.ReadMessage(job.GetRawText())) is null;
        }
        catch (JsonException)
        {
            return true;
        }
    }

    private async Task<string[]> FindProblemsAsync(CancellationToken stopping)
    {
        ILookup<string, Schedule> byTopic = (await client.GetSchedulesAsync(stopping).ConfigureAwait(false))
            .Where(each => !each.Paused).ToLookup(each => each.Topic);
        var problems = new List<string>();
        foreach (string queue in byTopic.Count == 0 ? [] : _workers.Keys.Union(declarations.Queues.Keys))
        {
            try
            {
                Schedule[] schedules = [.. byTopic[(await client.GetQueueAsync(queue, stopping).ConfigureAwait(false)).Topic]];
                if (_workers.TryGetValue(queue, out JobRouter? router))
                {
                    problems.AddRange(
                        from schedule in schedules
                        where LacksHandler(router, schedule)
                        select $"the jobs of schedule {schedule.Name} have no handler in queue {queue}; "
                            + "register one, or declare RemoveSchedule");
                }
                else if (schedules.Length > 0
                    && (await client.GetGroupAsync(queue, stopping).ConfigureAwait(false)).Members.Count == 0)
                {
                    problems.AddRange(schedules.Select(
                        each => $"the jobs of schedule {each.Name} have no handler, because queue {queue} has no worker"));
                }
            }
            catch (WiberApiException error) when (!error.IsTransient)
            {
                // The queue's declaration or worker reports that.
            }
        }

        return [.. problems];
    }
}
