using Wiber.Admin.Queues;
using Wiber.Client;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>The requests of the lists of topics, queues, groups, schedules and dead letters.</summary>
internal static class RowEffects
{
    private const int DeadTopicsMax = 20;
    private const int LettersPerTopic = 50;

    /// <summary>A node cannot select groups by their kind or status, so this many are listed to choose from.</summary>
    private const int ListedGroupsMax = 1_000;

    /// <summary>These depend on the lag, which a node omits from a list with a limit.</summary>
    private static readonly string[] StatusesByLag = ["idle", "unattended", "active"];

    public static async Task<MonitorEvent> LoadTopicsAsync(WiberClient client, OwnTopicsCache owners, int request, CancellationToken cancellationToken)
    {
        IReadOnlyList<TopicDescription> topics = await client.GetTopicsAsync(cancellationToken);
        return new MonitorEvent.TopicsLoaded(request, topics, await owners.GetAsync(topics.Count, cancellationToken));
    }

    public static async Task<MonitorEvent> LoadSchedulesAsync(WiberClient client, OwnTopicsCache owners, int request, CancellationToken cancellationToken)
    {
        IReadOnlyList<Schedule> schedules = await client.GetSchedulesAsync(cancellationToken);
        return new MonitorEvent.SchedulesLoaded(request, schedules, await owners.GetAsync(schedules.Count, cancellationToken));
    }

    public static async Task<MonitorEvent> LoadGroupsAsync(WiberClient client, Effect.LoadGroups load, CancellationToken cancellationToken)
    {
        IEnumerable<GroupSummary> matching = await client.FindGroupsAsync(load.Filter, ListedGroupsMax, cancellationToken);
        if (load.Filter.Length > 0)
        {
            bool Matches(string status) => status.Contains(load.Filter, StringComparison.OrdinalIgnoreCase);

            IReadOnlyList<GroupSummary> all = await (load.IsQueues && StatusesByLag.Any(Matches)
                ? client.GetGroupsAsync(cancellationToken)
                : client.FindGroupsAsync(null, ListedGroupsMax, cancellationToken));
            matching = matching.Concat(all.Where(each => Matches(each.DisplayState)));
        }

        // Active groups are preferred, so the opened one can drop out of the first ones.
        var groups = new List<GroupDescription>();
        IEnumerable<string> names = matching.Where(each => (each.Kind == "queue") == load.IsQueues).Select(each => each.Group).Distinct();
        foreach (string name in names.Take(GroupsPage.GroupsMax).Append(load.Opened).OfType<string>().Distinct().Order(StringComparer.Ordinal))
        {
            try
            {
                groups.Add(await client.GetGroupAsync(name, cancellationToken));
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
            {
                // It was deleted after it was listed.
                continue;
            }
        }

        Message? oldest = groups.Find(group => group.Group == load.Opened) is { } opened
            ? await client.FindOldestUnfinishedAsync(opened, cancellationToken)
            : null;
        return new MonitorEvent.GroupsLoaded(load.Request, groups, oldest);
    }

    public static async Task<MonitorEvent> LoadDeadLettersAsync(
        WiberClient client, OwnTopicsCache owners, Effect.LoadDeadLetters load, CancellationToken cancellationToken)
    {
        IReadOnlyList<TopicDescription> topics = await client.GetTopicsAsync(cancellationToken);
        OwnTopics own = await owners.GetAsync(topics.Count, cancellationToken);
        var letters = new List<DeadLetter>();
        foreach (TopicDescription topic in topics
            .Where(each => each.MessageCount > 0 && each.Topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal))
            .OrderBy(each => !load.IncludesJobs && own.FindQueue(each.Topic) is not null)
            .Take(DeadTopicsMax))
        {
            FetchAnswer page = await client.FetchAsync(
                topic.Topic, FetchStart.Last(LettersPerTopic, null), LettersPerTopic, consistency: ReadConsistency.Local,
                cancellationToken: cancellationToken);
            letters.AddRange(page.Messages.Select(DeadLetter.Find).OfType<DeadLetter>());
        }

        return new MonitorEvent.DeadLettersLoaded(load.Request, [.. letters.OrderByDescending(letter => letter.Message.Timestamp)], own);
    }

    public static async Task<string> PauseAsync(WiberClient client, Effect.PauseGroup pause, CancellationToken cancellationToken)
    {
        await (pause.Resumes ? client.ResumeGroupAsync(pause.Group, cancellationToken) : client.PauseGroupAsync(pause.Group, cancellationToken));
        return Describe(pause.Group, pause.Resumes);
    }

    public static async Task<string> PauseAsync(WiberClient client, Effect.PauseSchedule pause, CancellationToken cancellationToken)
    {
        await (pause.Resumes ? client.ResumeScheduleAsync(pause.Name, cancellationToken) : client.PauseScheduleAsync(pause.Name, cancellationToken));
        return Describe(pause.Name, pause.Resumes);
    }

    public static async Task<string> RunAsync(WiberClient client, string schedule, CancellationToken cancellationToken)
    {
        PublishAnswer run = await client.RunScheduleAsync(schedule, cancellationToken);
        return run.OverlapWarning is { } warning
            ? ActionText.Line(warning)
            : $"published {MessageLine.Of(run, isForTerminal: true)}";
    }

    public static async Task<string> SendBackAsync(WiberClient client, DeadLetter letter, CancellationToken cancellationToken)
    {
        SentBackLetter sent = await client.SendBackAsync(letter, cancellationToken);
        return $"sent back as {MessageLine.Of(sent.Stored, isForTerminal: true)}{(sent.IsRemoved ? "" : "; the dead letter was not removed")}";
    }

    private static string Describe(string name, bool isResumed) => $"{ActionText.Line(name)} {(isResumed ? "resumed" : "paused")}";
}
