using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Client.Consuming;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Hosting;

/// <summary>Consumes a topic for as long as the host runs.</summary>
internal sealed class ConsumerService : IHostedLifecycleService
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(30);

    /// <summary>What is known when the service stops is told to the cluster within this time; else messages come again.</summary>
    private static readonly TimeSpan LeavePatience = TimeSpan.FromSeconds(5);

    // Never disposed, and without a timer they hold nothing: who tests a program stops its host once more, also while it ends.
    private readonly CancellationTokenSource _receiving = new();
    private readonly CancellationTokenSource _handling = new();
    private readonly ConsumerDescription _consumer;
    private readonly MessageHandler _handle;
    private readonly WiberClient _client;
    private readonly IServiceScopeFactory _scopes;
    private readonly ConsumerStates _states;
    private readonly ILogger _logger;
    private Task _running = Task.CompletedTask;

    public ConsumerService(
        ConsumerDescription consumer,
        WiberClient client,
        IServiceScopeFactory scopes,
        ConsumerStates states,
        ILoggerFactory loggers)
    {
        _consumer = consumer;
        _client = client;
        _scopes = scopes;
        _states = states;
        _logger = loggers.CreateLogger($"{typeof(ConsumerService).Namespace}.{consumer.Topic}.{consumer.Group}");
        _handle = consumer.Bind(_logger);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The host stops its services one after another, but calls this on all of them first.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (_consumer.Options.ShutdownGrace is not { } grace)
        {
            cancellationToken.Register(() => _ = _handling.CancelAsync());
        }
        else if (!_receiving.IsCancellationRequested)
        {
            _handling.CancelAfter(grace);
        }

        return _receiving.CancelAsync();
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _states.Add(_consumer.Topic, _consumer.Group);
        _running = Task.Run(RunAsync, CancellationToken.None);
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await StoppingAsync(cancellationToken).ConfigureAwait(false);
        await _running.WaitAsync(_handling.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _handling.CancelAsync().ConfigureAwait(false);

        // A handler that does not look at its token must not keep the host; its message comes again.
        await Task.WhenAny(_running, Task.Delay(LeavePatience, CancellationToken.None)).ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        TimeSpan pause = PauseMin;
        while (!_receiving.IsCancellationRequested)
        {
            long began = Stopwatch.GetTimestamp();
            try
            {
                await ConsumeAsync().ConfigureAwait(false);
                return;
            }
            catch (OperationCanceledException) when (_receiving.IsCancellationRequested)
            {
                return;
            }
            catch (Exception error)
            {
                // What is wrong may pass: a group of another kind is given up, a token comes to be known.
                _logger.LogError(error, "Consuming {Topic} in group {Group} failed", _consumer.Topic, _consumer.Group);
            }

            pause = Stopwatch.GetElapsedTime(began) > PauseMax ? PauseMin : TimeSpan.FromTicks(Math.Min(pause.Ticks * 2, PauseMax.Ticks));
            await Task.Delay(pause, _receiving.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ConsumeAsync()
    {
        await _consumer.Ready.WaitAsync(_receiving.Token).ConfigureAwait(false);
        GroupConsumerOptions options = _consumer.Options.OfGroup(_consumer.Topic) with
        {
            HandlerStartsSpan = true,
            OnFailure = Report,
            OnStall = ReportStall,
            OnNoPartitions = () => _logger.LogWarning(
                "This consumer is idle, because other members of group {Group} own all partitions of {Topic}. Add partitions, "
                + "or use a queue and AddWiberWorker to share a partition between workers",
                _consumer.Group,
                _consumer.Topic),
        };
        Task<GroupConsumer> joining = _consumer.IsQueue
            ? GroupConsumer.JoinQueueAsync(
                _client, _consumer.Group, queue => options with { Topics = queue.Topics, Queue = true }, _receiving.Token)
            : GroupConsumer.JoinAsync(_client, _consumer.Group, options, _receiving.Token);
        GroupConsumer consumer = await joining.ConfigureAwait(false);
        if (consumer.Warning is { } warning)
        {
            _logger.LogWarning("Consuming {Topic}: {Warning}", _consumer.Topic, warning);
        }

        using IDisposable joined = _states.Join(_consumer.Topic, _consumer.Group);
        try
        {
            // When the host stops, what is being handled may still end, or fail and count.
            await consumer.HandleUntilAsync(HandleAsync, _receiving.Token, _handling.Token).ConfigureAwait(false);
        }
        finally
        {
            await consumer.CloseAsync(LeavePatience).ConfigureAwait(false);
            _states.SetStall(this, _consumer.Topic, _consumer.Group, reason: null);
        }
    }

    private async Task HandleAsync(Message message, CancellationToken cancellationToken)
    {
        using Activity? activity = MessageSpans.StartConsume(MessageTrace.Source, "process", message, _consumer.Group);
        try
        {
            AsyncServiceScope scope = _scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                await _handle(new MessageContext(message, scope.ServiceProvider), cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception error)
        {
            MessageSpans.SetError(activity, error);
            throw;
        }
    }

    private static string PlaceOf(Message message) =>
        message.Job is not null ? JobNames.Of(message) : $"{message.Topic}[{message.Partition}]@{message.Offset}";

    private void ReportStall(string? reason)
    {
        _states.SetStall(this, _consumer.Topic, _consumer.Group, reason);
        _logger.Log(
            reason is null ? LogLevel.Information : LogLevel.Warning,
            "Consuming {Topic} in group {Group}: {State}",
            _consumer.Topic,
            _consumer.Group,
            reason ?? "the consumer has recovered");
    }

    private void Report(MessageFailure failure)
    {
        string place = PlaceOf(failure.Message);
        if (failure.DeadLetter is { } dead)
        {
            _logger.LogError(
                failure.Exception,
                "Message {Place} failed {Attempts} times and was dead-lettered to {DeadLetterTopic}: {Reason}",
                place,
                failure.Attempt,
                dead.Topic,
                failure.Reason);
        }
        else if (failure is { Message.Job: not null, Pause: null, Exception: null })
        {
            // A job that is neither dead nor retried was cancelled.
            _logger.LogInformation("Job {Place} stopped: {Reason}", place, failure.Reason);
        }
        else
        {
            _logger.LogWarning(
                failure.Exception, "Message {Place} failed, attempt {Attempt}: {Reason}", place, failure.Attempt, failure.Reason);
        }
    }
}
