using System.Diagnostics;
using System.Globalization;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Queues;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Sources;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>
/// Does what the state asks for, each thing as a task of its own; what comes of it is posted as an event. Nothing here waits for
/// anything on the loop's time.
/// </summary>
internal sealed class EffectRunner(NodeRoster roster, WiberClient client, EventQueue queue) : IAsyncDisposable
{
    private const int PageMessages = 100;

    private readonly CancellationTokenSource _ending = new();
    private readonly HashSet<Task> _running = [];
    private readonly OwnTopicsCache _owners = new(client);
    private CancellationTokenSource _following = new();
    private CancellationTokenSource _followingJob = new();

    /// <summary>Starts it. To be called by one thread.</summary>
    public void Run(Effect effect)
    {
        switch (effect)
        {
            case Effect.PollNow:
                roster.PollNow();
                break;
            case Effect.SteerNode steer:
                Start(token => ActAsync(steer.Node, () => SteerAsync(steer, token), token));
                break;
            case Effect.StartAll:
                Start(token => ActAsync(
                    null, async () => ActionText.Of(await new ClusterControl(roster.Config).StartAsync(token)), token));
                break;
            case Effect.StopAll stop:
                Start(token => ActAsync(
                    null,
                    async () =>
                        ActionText.Of(await new ClusterControl(roster.Config).StopEverywhereAsync(client, stop.Leader, token)),
                    token));
                break;
            case Effect.Publish publish:
                Start(token => ActAsync(null, () => PublishAsync(publish, token), token));
                break;
            case Effect.SteerJob job:
                Start(token => ActAsync(null, () => JobEffects.SteerAsync(client, job, token), token));
                break;
            case Effect.SteerCause cause:
                Start(token => ActAsync(
                    null, () =>
                        JobEffects.SteerAsync(client, cause, async told => await queue.PostAsync(told, token), token), token));
                break;
            case Effect.LoadCauses load:
                Start(token => LoadAsync(load.Request, () => JobEffects.LoadCausesAsync(client, load, token), token));
                break;
            case Effect.LoadJobs load:
                Start(token => LoadAsync(load.Request, () => JobEffects.LoadAsync(client, load, token), token));
                break;
            case Effect.LoadJob load:
                Start(token => LoadAsync(load.Request, async () => new MonitorEvent.JobLoaded(
                    load.Request, await client.PollJobAsync(load.Job.Queue, load.Job.ToRange(), token)), token));
                break;
            case Effect.FollowJob follow:
                CancellationToken replaced = Restart(ref _followingJob);
                Start(token => JobEffects.FollowAsync(client, queue, follow, replaced, token));
                break;
            case Effect.StopFollowingJob:
                Restart(ref _followingJob);
                break;
            case Effect.PauseGroup pause:
                Start(token => ActAsync(null, () => RowEffects.PauseAsync(client, pause, token), token));
                break;
            case Effect.PauseSchedule pause:
                Start(token => ActAsync(null, () => RowEffects.PauseAsync(client, pause, token), token));
                break;
            case Effect.RunSchedule run:
                Start(token => ActAsync(null, () => RowEffects.RunAsync(client, run.Name, token), token));
                break;
            case Effect.SendBack send:
                Start(token => ActAsync(null, () => RowEffects.SendBackAsync(client, send.Letter, token), token));
                break;
            case Effect.LoadSchedules load:
                Start(token => LoadAsync(load.Request, () => RowEffects.LoadSchedulesAsync(client, _owners, load.Request, token), token));
                break;
            case Effect.LoadDeadLetters load:
                Start(token => LoadAsync(load.Request, () => RowEffects.LoadDeadLettersAsync(client, _owners, load, token), token));
                break;
            case Effect.LoadTopics load:
                Start(token => LoadAsync(load.Request, () => RowEffects.LoadTopicsAsync(client, _owners, load.Request, token), token));
                break;
            case Effect.LoadGroups load:
                Start(token => LoadAsync(load.Request, () => RowEffects.LoadGroupsAsync(client, load, token), token));
                break;
            case Effect.LoadMessages load:
                StopFollowing();
                Start(token => LoadAsync(load.Request, () => LoadMessagesAsync(load, token), token));
                break;
            case Effect.FollowMessages follow:
                StopFollowing();
                CancellationToken end = _following.Token;
                Start(token => FollowAsync(follow, end, token));
                break;
            case Effect.StopFollowing:
                StopFollowing();
                break;
        }
    }

    /// <summary>Cancels what is under way and waits for its end.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _following.CancelAsync();
        Task[] running;
        lock (_running)
        {
            running = [.. _running];
        }

        await Task.WhenAll(running);
        _ending.Dispose();
        _following.Dispose();
        _followingJob.Dispose();
    }

    private static CancellationToken Restart(ref CancellationTokenSource source)
    {
        source.Cancel();
        source.Dispose();
        source = new CancellationTokenSource();
        return source.Token;
    }

    private void StopFollowing() => Restart(ref _following);

    private void Start(Func<CancellationToken, Task> run)
    {
        Task task = Task.Run(() => GuardAsync(run));
        lock (_running)
        {
            _running.Add(task);
        }

        task.ContinueWith(Forget, TaskScheduler.Default);
    }

    private void Forget(Task task)
    {
        lock (_running)
        {
            _running.Remove(task);
        }
    }

    /// <summary>What nobody expects ends the monitor, and is told.</summary>
    private async Task GuardAsync(Func<CancellationToken, Task> run)
    {
        try
        {
            await run(_ending.Token);
        }
        catch (OperationCanceledException)
        {
            // The monitor ends, or the view that wanted it was left.
        }
        catch (Exception error)
        {
            queue.Complete(error);
        }
    }

    private async Task ActAsync(string? node, Func<Task<string>> act, CancellationToken cancellationToken)
    {
        string text;
        bool isFailure = false;
        try
        {
            text = await act();
        }
        catch (Exception error) when (error is WiberApiException or NodeStartException or TimeoutException or IOException
            or NodeControlException or UnauthorizedAccessException or System.ComponentModel.Win32Exception)
        {
            isFailure = true;
            text = ActionText.Line(error.Message);
        }

        await queue.PostAsync(new MonitorEvent.ActionEnded(node, text, isFailure), cancellationToken);
    }

    private async Task LoadAsync(int request, Func<Task<MonitorEvent>> load, CancellationToken cancellationToken)
    {
        MonitorEvent answer;
        try
        {
            answer = await load();
        }
        catch (WiberApiException error)
        {
            answer = new MonitorEvent.LoadFailed(request, ActionText.Line(error.Message));
        }

        await queue.PostAsync(answer, cancellationToken);
    }

    private async Task<string> SteerAsync(Effect.SteerNode steer, CancellationToken cancellationToken)
    {
        string id = steer.Node;
        if (steer.Command == MonitorCommand.TransferLeader)
        {
            return $"leadership transferred to {await client.MoveLeaderAsync(id, cancellationToken)}";
        }

        ClusterConfig config = roster.Config;
        NodeConfig node = config.FindNode(id) ?? throw new IOException(
            $"cannot control node {id}: it is no longer defined in {config.FilePath}");
        var process = new NodeControl(config, node, () => client);
        switch (steer.Command)
        {
            case MonitorCommand.KillNode:
                return await process.KillAsync(cancellationToken) ? $"{id} killed" : $"{id} was already down";
            case MonitorCommand.StopNode:
                return ActionText.Of(id, await process.StopAsync(cancellationToken));
            case MonitorCommand.StartNode:
                return Started(id, "started", await process.StartAsync(cancellationToken));
            case MonitorCommand.RestartNode:
                return Started(id, "restarted", await process.RestartAsync(cancellationToken));
            case MonitorCommand.CutNode:
                return ActionText.Of(await client.IsolateAsync(node.ClientUri, cancellationToken: cancellationToken));
            case MonitorCommand.SlowNode:
                return $"{id} is slowed ({(await client.SlowAsync(node.ClientUri, FaultPresets.Slowdown, cancellationToken)).Slowdown})";
            case MonitorCommand.SkewNode:
                return ActionText.OfSkew(
                    id, (await client.SkewClockAsync(node.ClientUri, TimeSpan.FromMinutes(FaultPresets.SkewMinutes), cancellationToken)).ClockSkewMs);
            case MonitorCommand.HealNode:
                return ActionText.Of(await client.HealAsync(node.ClientUri, cancellationToken));
            default:
                if (steer.Resumes)
                {
                    return await process.ResumeAsync(cancellationToken) ? $"{id} resumed" : $"{id} is down";
                }

                return await process.SuspendAsync(cancellationToken) ? $"{id} suspended" : $"{id} is down";
        }
    }

    private static string Started(string node, string how, int? pid) =>
        pid is null ? $"{node} {how}" : string.Create(CultureInfo.InvariantCulture, $"{node} {how} (pid {pid})");

    private async Task<string> PublishAsync(Effect.Publish publish, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        PublishAnswer answer = await client.PublishAsync(publish.Topic, publish.Message, cancellationToken: cancellationToken);
        double ms = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        string place = MessageLine.Of(answer, isForTerminal: true);
        return string.Create(CultureInfo.InvariantCulture, $"acknowledged {place} in {ms:0} ms");
    }

    private async Task<MonitorEvent> LoadMessagesAsync(Effect.LoadMessages load, CancellationToken cancellationToken)
    {
        FetchAnswer answer = await client.FetchAsync(
            load.Topic,
            FetchStart.Last(PageMessages, load.Before),
            PageMessages,
            filter: load.Filter,
            consistency: ReadConsistency.Local,
            cancellationToken: cancellationToken);
        return new MonitorEvent.MessagesLoaded(load.Request, answer, load.Before is not null);
    }

    private async Task FollowAsync(Effect.FollowMessages follow, CancellationToken end, CancellationToken ending)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(end, ending);
        void Tell(string text) => queue.TryPost(new MonitorEvent.Told($"{follow.Topic}: {ActionText.Line(text)}"));
        var reader = new TopicReader(new ClusterSource(client, follow.Topic, filter: follow.Filter), Tell);
        try
        {
            await foreach (Message message in reader.FollowAsync(FetchStart.AtCursor(follow.Cursor), either.Token))
            {
                await queue.PostAsync(new MonitorEvent.MessageArrived(follow.Request, message), either.Token);
            }
        }
        catch (WiberApiException error)
        {
            await queue.PostAsync(new MonitorEvent.LoadFailed(follow.Request, ActionText.Line(error.Message)), either.Token);
        }
    }
}
