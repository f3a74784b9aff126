using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Topics, messages, groups and events: opened, loaded, followed.</summary>
internal static class BrowseReducer
{
    /// <summary>Lists are asked for again so often, in seconds.</summary>
    private const int RefreshSeconds = 2;

    /// <summary>Dead letters are loaded with their payloads, and a search for a text reads thousands of jobs.</summary>
    private const int SlowRefreshSeconds = 10;

    public static Step Open(MonitorState state, MonitorCommand command)
    {
        MonitorState alone = state with { Pages = [], LastCommand = CommandTexts.Of(state, command) ?? state.LastCommand };
        return command switch
        {
            MonitorCommand.ShowEvents => Step.Of(
                alone.Open(new NotesPage(state.Notes) { Selected = state.Notes.Count - 1 }), new Effect.StopFollowing()),
            MonitorCommand.ShowProblems => Step.Of(alone.Open(new ProblemsPage(state.Problems)), new Effect.StopFollowing()),
            MonitorCommand.BrowseTopics => Ask(alone.Open(new TopicsPage([]) { IsLoading = true }), request => new Effect.LoadTopics(request)),
            MonitorCommand.BrowseSchedules =>
                Ask(alone.Open(new SchedulesPage([]) { IsLoading = true }), request => new Effect.LoadSchedules(request)),
            MonitorCommand.BrowseDeadLetters => LoadDeadLetters(alone.Open(new DeadLettersPage([]) { IsLoading = true })),
            MonitorCommand.BrowseQueues => LoadGroups(alone.Open(new QueuesPage([]) { IsLoading = true })),
            _ => LoadGroups(alone.Open(new GroupsPage([]) { IsLoading = true })),
        };
    }

    public static Step OpenSelected(MonitorState state)
    {
        switch (state.Top)
        {
            case TopicsPage { Count: > 0 } topics:
                return OpenTopic(state, topics.Rows[topics.Place].Topic, "");
            case GroupsPage { Count: > 0 } groups:
                return OpenGroup(state, groups.Rows[groups.Place]);
            case QueuesPage or SchedulesPage:
                return JobReducer.Do(state, MonitorCommand.BrowseJobs);
            case GroupPage { Count: > 0 } opened:
                return OpenTopic(state, opened.Rows[opened.Place].Topic, "");
            case JobsPage { Chosen: { } job } jobs:
                return JobReducer.Follow(state.Open(new JobDetailPage(job, state.Zone)), job);
            case CausesPage { Chosen: { } cause } causes:
                return CauseReducer.OpenJobs(state, causes, cause);
            case RunsPage { Count: > 0 } runs:
                ScheduleRun run = runs.Rows[runs.Place];
                return run.Queue is null ? OpenTopic(state, run.Job.Topic, $"id={run.Id}") : JobReducer.OpenRun(state, run);
            case DeadLettersPage { Chosen.Message: { } letter }:
                return state.Open(new MessagePage(letter)) with { LastCommand = CommandTexts.Message(state.Cluster, letter) };
            case TopicPage { Chosen: { } message }:
                return state.Open(new MessagePage(message)) with { LastCommand = CommandTexts.Message(state.Cluster, message) };
            default:
                return state;
        }
    }

    /// <summary>Opens the partitions of the selected queue, or shows or hides what belongs to queues in another list.</summary>
    public static Step ShowInternals(MonitorState state) => state.Top switch
    {
        QueuesPage { Chosen: { } queue } => OpenGroup(state, queue.Group),
        DeadLettersPage letters => LoadDeadLetters(state.ReplaceTop(letters with { IsUnfolded = !letters.IsUnfolded, Selected = 0 })),
        FoldedPage list => state.ReplaceTop(list with { IsUnfolded = !list.IsUnfolded, Selected = 0 }),
        _ => state,
    };

    /// <summary>Returns the topic of the selected queue or topic, or null.</summary>
    public static string? FindSelectedTopic(MonitorState state) => state.Top switch
    {
        QueuesPage { Chosen.Group.Partitions: [var first, ..] } => first.Topic,
        JobsPage { Queue.Partitions: [var first, ..] } => first.Topic,
        TopicsPage { Count: > 0 } topics => topics.Rows[topics.Place].Topic,
        _ => null,
    };

    public static Step Filter(MonitorState state, TopicPage topic, string filterText) =>
        OpenTopic(state.Close(), topic.Topic, filterText);

    /// <summary>Sets the filter of the top page. Groups are loaded again, because only the first matching ones are held.</summary>
    public static Step Filter(MonitorState state, FilterablePage list, string text)
    {
        MonitorState filtered = state.ReplaceTop(list.WithFilter(text));
        return filtered.Top switch
        {
            GroupsPage or QueuesPage => LoadGroups(filtered),
            JobsPage jobs => JobReducer.Show(filtered, jobs with { After = null }),
            _ => filtered,
        };
    }

    /// <summary>Stands still, or begins anew at the end.</summary>
    public static Step ToggleFollow(MonitorState state, TopicPage topic) => topic.IsFollowing
        ? Step.Of(state.ReplaceTop(topic with { IsFollowing = false }), new Effect.StopFollowing())
        : OpenTopic(state.Close(), topic.Topic, topic.FilterText);

    /// <summary>
    /// Loads the shown page again. It waits for the request in flight: a newer one would discard each slow response, and each timeout.
    /// </summary>
    public static Step Refresh(MonitorState state)
    {
        if (state.Now.Second % RefreshSeconds != 0)
        {
            return state;
        }

        bool isSlowDue = state.Now.Second % SlowRefreshSeconds == 0;
        return state.Shown switch
        {
            NotesPage => state.Update<NotesPage>(notes => notes.Show(state.Notes)),
            _ when state.FinishedRequest != state.LatestRequest => state,
            TopicsPage => Ask(state, request => new Effect.LoadTopics(request)),
            GroupsPage or QueuesPage or GroupPage => LoadGroups(state),
            CausesPage when isSlowDue => CauseReducer.Load(state),
            JobsPage { Wanted: not null } or JobsPage { Cause: not null } when !isSlowDue => state,
            JobsPage jobs when jobs.Filter == jobs.Searched && (isSlowDue || jobs.IsSearch || jobs.Filter.Length == 0) => JobReducer.Refresh(state, jobs),
            JobDetailPage job => Ask(
                state.Update<JobDetailPage>(page => page with { Request = state.LatestRequest + 1 }), request => new Effect.LoadJob(request, job.Job)),
            SchedulesPage or RunsPage => Ask(state, request => new Effect.LoadSchedules(request)),
            DeadLettersPage when isSlowDue => LoadDeadLetters(state),
            _ => state,
        };
    }

    public static Step LoadDeadLetters(MonitorState state) =>
        Ask(state, request => new Effect.LoadDeadLetters(request, state.Shown is FoldedPage { IsUnfolded: true }));

    public static Step Take(MonitorState state, MonitorEvent happened) => happened switch
    {
        MonitorEvent.TopicsLoaded loaded when loaded.Request == state.LatestRequest => state.Update<TopicsPage>(
            view => view.Show(loaded.Topics, loaded.Own)),
        MonitorEvent.GroupsLoaded loaded when loaded.Request == state.LatestRequest => state
            .Update<GroupsPage>(view => view.Show(loaded.Groups))
            .Update<QueuesPage>(view => view.Show(loaded.Groups))
            .Update<GroupPage>(view =>
                loaded.Groups.FirstOrDefault(group => group.Group == view.Group.Group) is { } group
                    ? view.Show(group, loaded.Oldest)
                    : view with { Problem = "it was deleted" }),
        MonitorEvent.SchedulesLoaded loaded when loaded.Request == state.LatestRequest =>
            state.Update<SchedulesPage>(view => view.Show(loaded.Schedules, loaded.Own)).Update<RunsPage>(view => view.Show(loaded.Schedules)),
        MonitorEvent.DeadLettersLoaded loaded when loaded.Request == state.LatestRequest =>
            state.Update<DeadLettersPage>(view => view.Show(loaded.Letters, loaded.Own)),
        MonitorEvent.CausesLoaded loaded when loaded.Request == state.LatestRequest =>
            state.Update<CausesPage>(view => view.Show(loaded.Causes)),
        MonitorEvent.JobsLoaded loaded => JobReducer.Take(state, loaded),
        MonitorEvent.JobLoaded loaded => JobReducer.Take(state, loaded),
        MonitorEvent.MessagesLoaded loaded => Take(state, loaded),
        MonitorEvent.MessageArrived arrived => state.Update<TopicPage>(view =>
            view.Request == arrived.Request && view.IsFollowing ? view.Add(arrived.Message) : view),
        MonitorEvent.LoadFailed failed => state
            .Update<JobsPage>(view =>
                view.Pending == failed.Request ? view with { Problem = failed.Text, IsLoading = false, Pending = null } : view)
            .Update<JobDetailPage>(view => view.Request == failed.Request ? view with { Problem = failed.Text } : view)
            .Update<TopicPage>(view =>
                view.Request == failed.Request
                    ? view with { Problem = failed.Text, IsLoading = false, IsLoadingOlder = false }
                    : view)
            .Update<FilterablePage>(view => view is not (JobsPage or NotesPage) && ReferenceEquals(view, state.Shown) && failed.Request == state.LatestRequest
                ? view with { Problem = failed.Text, IsLoading = false }
                : view),
        _ => state,
    };

    private static Step Take(MonitorState state, MonitorEvent.MessagesLoaded loaded)
    {
        TopicPage? view = state.Pages.OfType<TopicPage>().FirstOrDefault(each => each.Request == loaded.Request);
        if (view is null)
        {
            return state;
        }

        if (loaded.IsOlder)
        {
            return state.Update<TopicPage>(each => each.AddOlder(loaded.Answer));
        }

        MonitorState shown = state.Update<TopicPage>(each => each.Show(loaded.Answer));
        return view.IsFollowing && loaded.Answer.Cursor is { } cursor
            ? Step.Of(
                shown,
                new Effect.FollowMessages(loaded.Request, view.Topic, MessageFilterText.Parse(view.FilterText), cursor))
            : shown;
    }

    private static Step OpenTopic(MonitorState state, string topic, string filterText)
    {
        MessageFilter? filter = MessageFilterText.Parse(filterText);
        int request = state.LatestRequest + 1;
        MonitorState opened = state.Open(new TopicPage(topic, filterText, request) { IsLoading = true }) with
        {
            LatestRequest = request,
            LastTopic = topic,
            LastCommand = CommandTexts.Topic(state.Cluster, topic, filter),
        };
        return Step.Of(opened, new Effect.LoadMessages(request, topic, filter, null));
    }

    private static Step OpenGroup(MonitorState state, GroupDescription group) =>
        LoadGroups(state.Open(new GroupPage(group)) with { LastCommand = CommandTexts.Group(state.Cluster, group.Group) });

    private static Step LoadGroups(MonitorState state) => Ask(state, request => new Effect.LoadGroups(
        request,
        state.Pages.OfType<FilterablePage>().First(page => page is GroupsPage or QueuesPage).Filter,
        state.Pages.OfType<GroupPage>().FirstOrDefault()?.Group.Group,
        state.Pages.Any(page => page is QueuesPage)));

    private static Step Ask(MonitorState state, Func<int, Effect> load)
    {
        int request = state.LatestRequest + 1;
        return Step.Of(state with { LatestRequest = request }, load(request));
    }
}
