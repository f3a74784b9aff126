using Wiber.Client.Api;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Topics, messages, groups and events: opened, loaded, followed.</summary>
internal static class BrowseReducer
{
    /// <summary>Lists are asked for again so often, in seconds.</summary>
    private const int RefreshSeconds = 2;

    /// <summary>Dead letters are loaded with their payloads.</summary>
    private const int DeadLetterRefreshSeconds = 10;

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
                string group = groups.Rows[groups.Place].Group;
                return LoadGroups(state.Open(new GroupPage(groups.Rows[groups.Place])) with
                {
                    LastCommand = CommandTexts.Group(state.Cluster, group),
                });
            case GroupPage { Count: > 0 } opened:
                return OpenTopic(state, opened.Rows[opened.Place].Topic, "");
            case JobsPage { Chosen: { } job } jobs:
                return Step.Of(state.Open(new JobDetailPage(job, jobs.WorkerOf(job))), new Effect.LoadOutput(job));
            case SchedulesPage { Chosen: { } schedule }:
                return OpenTopic(state, schedule.Topic, "");
            case RunsPage { Count: > 0 } runs:
                return JobReducer.OpenRun(state, runs.Rows[runs.Place]);
            case DeadLettersPage { Chosen.Message: { } letter }:
                return state.Open(new MessagePage(letter)) with { LastCommand = CommandTexts.Message(state.Cluster, letter) };
            case TopicPage { Chosen: { } message }:
                return state.Open(new MessagePage(message)) with { LastCommand = CommandTexts.Message(state.Cluster, message) };
            default:
                return state;
        }
    }

    public static Step Filter(MonitorState state, TopicPage topic, string filterText) =>
        OpenTopic(state.Close(), topic.Topic, filterText);

    /// <summary>Sets the filter of the top page. Groups are loaded again, because only the first matching ones are held.</summary>
    public static Step Filter(MonitorState state, FilterablePage list, string text)
    {
        MonitorState filtered = state.ReplaceTop(list.WithFilter(text));
        return filtered.Top switch
        {
            GroupsPage => LoadGroups(filtered),
            JobsPage jobs => JobReducer.Show(filtered, jobs.IsSearch || jobs.Filter.Length == 0 ? jobs with { After = null } : jobs),
            _ => filtered,
        };
    }

    /// <summary>Stands still, or begins anew at the end.</summary>
    public static Step ToggleFollow(MonitorState state, TopicPage topic) => topic.IsFollowing
        ? Step.Of(state.ReplaceTop(topic with { IsFollowing = false }), new Effect.StopFollowing())
        : OpenTopic(state.Close(), topic.Topic, topic.FilterText);

    /// <summary>Asks again for a list that is open.</summary>
    public static Step Refresh(MonitorState state)
    {
        if (state.Now.Second % RefreshSeconds != 0)
        {
            return state;
        }

        return state.Top switch
        {
            TopicsPage { IsLoading: false } => Ask(state, request => new Effect.LoadTopics(request)),
            GroupsPage { IsLoading: false } or GroupPage => LoadGroups(state),
            JobsPage { Pending: null } jobs => JobReducer.Refresh(state, jobs),
            SchedulesPage { IsLoading: false } or RunsPage => Ask(state, request => new Effect.LoadSchedules(request)),
            DeadLettersPage { IsLoading: false } when state.Now.Second % DeadLetterRefreshSeconds == 0 => LoadDeadLetters(state),
            NotesPage notes => state.ReplaceTop(notes.Show(state.Notes)),
            _ => state,
        };
    }

    public static Step LoadDeadLetters(MonitorState state) => Ask(state, request => new Effect.LoadDeadLetters(request));

    public static Step Take(MonitorState state, MonitorEvent happened) => happened switch
    {
        MonitorEvent.TopicsLoaded loaded when loaded.Request == state.LatestRequest => state.Update<TopicsPage>(
            view => view.Show(loaded.Topics)),
        MonitorEvent.GroupsLoaded loaded when loaded.Request == state.LatestRequest => state
            .Update<GroupsPage>(view => view.Show(loaded.Groups))
            .Update<GroupPage>(view =>
                loaded.Groups.FirstOrDefault(group => group.Group == view.Group.Group) is { } group
                    ? view.Show(group, loaded.Oldest)
                    : view with { Problem = "the group no longer exists" }),
        MonitorEvent.SchedulesLoaded loaded when loaded.Request == state.LatestRequest =>
            state.Update<SchedulesPage>(view => view.Show(loaded.Schedules)).Update<RunsPage>(view => view.Show(loaded.Schedules)),
        MonitorEvent.DeadLettersLoaded loaded when loaded.Request == state.LatestRequest =>
            state.Update<DeadLettersPage>(view => view.Show(loaded.Letters)),
        MonitorEvent.JobsLoaded loaded => JobReducer.Take(state, loaded),
        MonitorEvent.MessagesLoaded loaded => Take(state, loaded),
        MonitorEvent.MessageArrived arrived => state.Update<TopicPage>(view =>
            view.Request == arrived.Request && view.IsFollowing ? view.Add(arrived.Message) : view),
        MonitorEvent.LoadFailed failed => state
            .Update<JobsPage>(view =>
                view.Pending == failed.Request ? view with { Problem = failed.Text, IsLoading = false, Pending = null } : view)
            .Update<TopicPage>(view =>
                view.Request == failed.Request
                    ? view with { Problem = failed.Text, IsLoading = false, IsLoadingOlder = false }
                    : view)
            .Update<FilterablePage>(view => view is not (JobsPage or NotesPage) && failed.Request == state.LatestRequest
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

    private static Step LoadGroups(MonitorState state) => Ask(state, request => new Effect.LoadGroups(
        request,
        state.Pages.OfType<GroupsPage>().First().Filter,
        state.Pages.OfType<GroupPage>().FirstOrDefault()?.Group.Group));

    private static Step Ask(MonitorState state, Func<int, Effect> load)
    {
        int request = state.LatestRequest + 1;
        return Step.Of(state with { LatestRequest = request }, load(request));
    }
}
