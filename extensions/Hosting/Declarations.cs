using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Wiber.Client.Hosting;

/// <summary>The queues and schedules that the application declares. They are complete once the host starts.</summary>
internal sealed class Declarations
{
    private readonly ConcurrentDictionary<string, string> _rejections = new(StringComparer.Ordinal);

    public Dictionary<string, QueueDeclaration> Queues { get; } = new(StringComparer.Ordinal);

    /// <summary>Null for a schedule to remove.</summary>
    public Dictionary<string, ScheduleDeclaration?> Schedules { get; } = new(StringComparer.Ordinal);

    /// <summary>Completes when the cluster has applied or rejected every declaration.</summary>
    public TaskCompletionSource Decided { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task WaitAsync(CancellationToken cancellationToken) =>
        Queues.Count + Schedules.Count == 0 ? Task.CompletedTask : Decided.Task.WaitAsync(cancellationToken);

    /// <summary>Describes each declaration that the cluster has rejected so far.</summary>
    public string[] FindRejected() => [.. _rejections.Values.Order(StringComparer.Ordinal)];

    public void SetRejection(string subject, string? reason)
    {
        if (reason is null)
        {
            _rejections.TryRemove(subject, out _);
        }
        else
        {
            _rejections[subject] = $"cannot declare {subject}: {reason}";
        }
    }
}

internal sealed record QueueDeclaration(QueuePolicy Policy)
{
    /// <summary>
    /// Completes when the cluster has applied or rejected it. A worker waits for that, so that it starts with the policy.
    /// </summary>
    public TaskCompletionSource Decided { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

internal sealed record ScheduleDeclaration(string Cron, string Queue, Func<OutgoingMessage> Write, ScheduleOptions Options);

/// <summary>
/// Applies each declaration once the cluster is reachable. It never applies one twice, because an old instance that reconnects
/// would undo the change of a newer one.
/// </summary>
internal sealed class DeclarationService(
    Declarations declarations, WiberClient client, ILoggerFactory loggers) : BackgroundService
{
    private static readonly TimeSpan OutageBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RejectionBackoff = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, string?> _storedAtRejection = new(StringComparer.Ordinal);
    private readonly ILogger _logger = loggers.CreateLogger($"{typeof(DeclarationService).Namespace}.Declarations");
    private Dictionary<string, OutgoingMessage> _jobs = [];

    /// <summary>A payload without JSON metadata must fail the start, instead of stopping a running host.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _jobs = declarations.Schedules.Where(each => each.Value is not null)
            .ToDictionary(each => each.Key, each => each.Value!.Write());
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        (string Subject, Func<Task> Declare, TaskCompletionSource Decided)[] all =
        [
            .. declarations.Queues.Select(each => (
                $"queue {each.Key}",
                new Func<Task>(() => DeclareAsync(each.Key, each.Value.Policy, stoppingToken)),
                each.Value.Decided)),
            .. declarations.Schedules.Select(each => (
                $"schedule {each.Key}",
                new Func<Task>(() => each.Value is { } schedule
                    ? DeclareAsync(each.Key, schedule, _jobs[each.Key], stoppingToken)
                    : RemoveAsync(each.Key, stoppingToken)),
                new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously))),
        ];
        var applying = Task.WhenAll(all.Select(each => ApplyAsync(each.Subject, each.Declare, each.Decided, stoppingToken)));
        await Task.WhenAny(applying, Task.WhenAll(all.Select(each => each.Decided.Task))).ConfigureAwait(false);
        declarations.Decided.TrySetResult();
        await applying.ConfigureAwait(false);
    }

    private static string Describe(QueuePolicy policy) => JsonSerializer.Serialize(policy, WiberJsonContext.Default.QueuePolicy);

    /// <summary>The payload is compared, but not logged.</summary>
    private static string Describe(Schedule schedule) =>
        $"\"{schedule.Cron}\" in {schedule.TimeZone} for {schedule.Topic}, Missed = {schedule.Missed}, "
        + $"SkipIfUnfinished = {schedule.SkipIfUnfinished}";

    private async Task ApplyAsync(string subject, Func<Task> declare, TaskCompletionSource decided, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            TimeSpan backoff = OutageBackoff;
            try
            {
                await declare().ConfigureAwait(false);
                declarations.SetRejection(subject, reason: null);
                decided.TrySetResult();
                return;
            }
            catch (WiberApiException error) when (!error.IsTransient)
            {
                // A right, a quota or an upgrade can be added while the application runs.
                declarations.SetRejection(subject, error.Detail);
                _logger.LogError("Cannot declare {Subject}, retrying: {Reason}", subject, error.LocalMessage);
                decided.TrySetResult();
                backoff = RejectionBackoff;
            }
            catch (Exception error) when (error is WiberApiException || stopping.IsCancellationRequested)
            {
                // The client logs the outage.
            }

            await Task.Delay(backoff, client.Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task DeclareAsync(string queue, QueuePolicy policy, CancellationToken stopping)
    {
        QueuePolicy? before = null;
        try
        {
            before = (await client.GetQueueAsync(queue, stopping).ConfigureAwait(false)).Policy;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            // The declaration creates it.
        }

        (string subject, string? stored) = ($"queue {queue}", before is null ? null : Describe(before));
        await ReplaceAsync(subject, stored, async () =>
        {
            QueueDescription after = await client
                .DeclareQueueAsync(queue, policy, runExisting: null, before is not null, stopping).ConfigureAwait(false);
            Log(subject, stored, Describe(after.Policy), after.Warning);
        }).ConfigureAwait(false);
    }

    private async Task DeclareAsync(string name, ScheduleDeclaration schedule, OutgoingMessage job, CancellationToken stopping)
    {
        await (declarations.Queues.GetValueOrDefault(schedule.Queue)?.Decided.Task ?? Task.CompletedTask).WaitAsync(stopping)
            .ConfigureAwait(false);
        string topic = (await client.GetQueueAsync(schedule.Queue, stopping).ConfigureAwait(false)).Topic;
        Schedule? before = await FindScheduleAsync(name, stopping).ConfigureAwait(false);
        var options = new ScheduleOptions
        {
            TimeZone = schedule.Options.TimeZone,
            Missed = schedule.Options.Missed,
            OwnSkipIfUnfinished = schedule.Options.OwnSkipIfUnfinished,

            // A deploy neither pauses nor resumes an existing schedule.
            Paused = schedule.Options.Paused && before is null,
            Replace = true,
        };
        (string subject, string? stored) = ($"schedule {name}", before is null ? null : Describe(before));
        await ReplaceAsync(subject, stored, async () =>
        {
            Schedule after =
                await client.CreateScheduleAsync(name, schedule.Cron, topic, job, options, stopping).ConfigureAwait(false);
            string payload =
                before is null || before.Message?.GetRawText() == after.Message?.GetRawText() ? "" : ", with another job";
            Log(subject, stored, Describe(after) + payload, after.Warning);
        }).ConfigureAwait(false);
    }

    private async Task RemoveAsync(string name, CancellationToken stopping)
    {
        if (await FindScheduleAsync(name, stopping).ConfigureAwait(false) is not { } before)
        {
            return;
        }

        await ReplaceAsync($"schedule {name}", Describe(before), async () =>
        {
            try
            {
                await client.RemoveScheduleAsync(name, stopping).ConfigureAwait(false);
                _logger.LogInformation("Removed schedule {Name}: {Settings}", name, Describe(before));
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownSchedule)
            {
                // Another instance has removed it.
            }
        }).ConfigureAwait(false);
    }

    private async Task<Schedule?> FindScheduleAsync(string name, CancellationToken stopping) =>
        (await client.GetSchedulesAsync(stopping).ConfigureAwait(false)).FirstOrDefault(each => each.Name == name);

    /// <summary>A change after a rejection can be that of a newer instance, which a retry must not undo.</summary>
    private async Task ReplaceAsync(string subject, string? stored, Func<Task> replace)
    {
        if (stored is not null && _storedAtRejection.TryGetValue(subject, out string? earlier) && earlier != stored)
        {
            _logger.LogWarning("Stopped declaring {Subject}, because it has changed since the rejection", subject);
            return;
        }

        try
        {
            await replace().ConfigureAwait(false);
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            _storedAtRejection[subject] = stored;
            throw;
        }
    }

    private void Log(string subject, string? before, string after, string? warning)
    {
        if (before is null)
        {
            _logger.LogInformation("Created {Subject}: {Settings}", subject, after);
        }
        else if (before != after)
        {
            _logger.LogInformation("Changed {Subject} from {Before} to {Settings}", subject, before, after);
        }

        if (warning is not null)
        {
            _logger.LogWarning("Declaring {Subject}: {Warning}", subject, warning);
        }
    }
}
