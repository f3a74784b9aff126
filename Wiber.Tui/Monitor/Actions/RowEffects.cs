using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Events;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>The requests of the lists of groups, schedules and dead letters.</summary>
internal static class RowEffects
{
    private const int DeadTopicsMax = 20;
    private const int LettersPerTopic = 50;

    public static async Task<MonitorEvent> LoadDeadLettersAsync(WiberClient client, int request, CancellationToken cancellationToken)
    {
        var letters = new List<DeadLetter>();
        foreach (TopicDescription topic in (await client.GetTopicsAsync(cancellationToken))
            .Where(each => each.MessageCount > 0 && each.Topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal)).Take(DeadTopicsMax))
        {
            FetchAnswer page = await client.FetchAsync(
                topic.Topic, FetchStart.Last(LettersPerTopic, null), LettersPerTopic, cancellationToken: cancellationToken);
            letters.AddRange(page.Messages.Select(DeadLetter.Find).OfType<DeadLetter>());
        }

        return new MonitorEvent.DeadLettersLoaded(request, [.. letters.OrderByDescending(letter => letter.Message.Timestamp)]);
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
