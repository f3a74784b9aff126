using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Text;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber schedule</c>: manages the schedules that publish messages by cron expression.</summary>
internal static class ScheduleVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("schedule", "Start jobs or publish messages on a cron schedule.", """
            The cluster publishes a schedule's message exactly once per occurrence. Without a subcommand, lists the schedules.

            Examples:
              wiber schedule create nightly "0 2 * * *" --queue imports start --time-zone Europe/Berlin
              wiber schedule
            """);
        var list = new Verb("list", "List the schedules with their next run, and how their recent runs ended.", """
            A terminal shows the times in each schedule's time zone. Other output has them in UTC.
            With --json: {"schedules": [{"name", "cron", "timeZone", "topic", "missed", "paused", "nextRun",
            "lastRun", "owner", "error", "message"}]}, plus "skipIfUnfinished", "skipped", "warning" and "recentRuns" where they apply.
            To list the jobs of the latest run, use wiber jobs --run NAME.

            Examples:
              wiber schedule list
            """);
        runner.Bind(verb, ListAsync);
        runner.Bind(list, ListAsync);
        verb.Subcommands.Add(list);
        verb.Subcommands.Add(CreateChange(
            runner,
            "history",
            "Show the outcome, duration and counts of a schedule's last ten runs.",
            """
            A run includes the children of its job. To list its jobs, use wiber jobs --run RUN. With --json, prints one line
            per run: {"id", "time", "job", "queue", "state", "run"}.
            """,
            PrintHistoryAsync));
        verb.Subcommands.Add(CreateCreate(runner));
        verb.Subcommands.Add(CreateChange(
            runner,
            "pause",
            "Pause a schedule.",
            "The schedule publishes no occurrence until you resume it.",
            async (context, client, name) => Print(context, await client.PauseScheduleAsync(name, context.CancellationToken))));
        verb.Subcommands.Add(CreateChange(
            runner,
            "resume",
            "Resume a paused schedule.",
            "The occurrences during the pause are skipped.",
            async (context, client, name) => Print(context, await client.ResumeScheduleAsync(name, context.CancellationToken))));
        verb.Subcommands.Add(CreateChange(
            runner,
            "run",
            "Publish a schedule's message now.",
            "The schedule may be paused. Its next run does not change. The command warns if an earlier run is unfinished.",
            RunAsync));
        verb.Subcommands.Add(CreateRemove(runner));
        return verb;
    }

    private static Verb CreateCreate(CommandRunner runner)
    {
        var verb = new Verb("create", "Create a schedule.", """
            The command also succeeds if the schedule exists with the same settings. Each message has the ID NAME@TIME, and the
            headers wiber-schedule and wiber-schedule-time. The command prints the next three runs in the time zone of the schedule.

            Examples:
              wiber schedule create nightly "0 2 * * *" --queue imports start --time-zone Europe/Berlin
              wiber schedule create probe "*/10 * * * * *" probes --missed none
              wiber schedule create sync "@every 45m" --queue sync
            """);
        Argument<string> name = NameArgument();
        var cron = new Argument<string>("CRON")
        {
            Description = "The cron expression, in quotes: minute, hour, day, month and weekday, optionally after the second. "
                + "Or an interval with an optional start: \"@every 45m\", \"@every 2w from 2027-01-04T09:00\".",
        };
        var topic = new Argument<string>("TOPIC") { Description = "The topic. It is created if it does not exist." };
        var text = new Argument<string?>("TEXT") { Description = "The payload. Default: empty.", Arity = ArgumentArity.ZeroOrOne };
        var zone = new Option<string?>("--time-zone", "-z")
        {
            Description = "The IANA or Windows name of the time zone. Default: the local one.",
            HelpName = "ZONE",
        };
        var missed = new Option<string?>("--missed")
        {
            Description = "What to publish after downtime: the latest missed run (once), all of them, or none. Default: once.",
        };
        missed.AcceptOnlyFromAmong("once", "all", "none");
        var skip = new Option<bool>("--skip-if-unfinished")
        {
            Description = "Skip occurrences while a run is unfinished. Default: true for a queue, except with --missed all.",
        };
        var isQueue = new Option<bool>("--queue") { Description = "TOPIC is the name of a queue, which must exist." };
        var paused = new Option<bool>("--paused") { Description = "Create the schedule paused." };
        var force = new Option<bool>("--force") { Description = "Replace a schedule that has the same name and other settings." };
        verb.DefinesJobs = true;
        var send = new SendOptions();
        Array.ForEach<Argument>([name, cron, topic, text], verb.Arguments.Add);
        Array.ForEach<Option>([isQueue, zone, missed, skip, send.Key, send.ContentType, send.Headers, paused, force], verb.Options.Add);
        runner.Bind(verb, async context =>
        {
            ParseResult given = context.Arguments;
            OutgoingMessage message = OutgoingMessage.Text(given.GetValue(text) ?? "") with
            {
                Key = given.GetValue(send.Key),
                ContentType = given.GetValue(send.ContentType),
                Headers = given.GetValue(send.Headers),
            };
            SendOptions.RequireValidPayload(message);
            using WiberClient client = await context.ConnectAsync();
            string target = given.GetRequiredValue(topic);
            if (given.GetValue(isQueue))
            {
                target = (await client.GetQueueAsync(target, context.CancellationToken)).Topic;
            }

            bool isForQueue = given.GetValue(isQueue) || await client.IsQueueTopicAsync(target, context.CancellationToken);
            var options = new ScheduleOptions
            {
                TimeZone = given.GetValue(zone) ?? TimeZoneInfo.Local.Id,
                Missed = Enum.Parse<MissedRuns>(given.GetValue(missed) ?? "once", ignoreCase: true),
                OwnSkipIfUnfinished = given.GetResult(skip) is { Implicit: false } ? given.GetValue(skip) : null,
                Paused = given.GetValue(paused),
                Replace = given.GetValue(force),
            };
            Schedule schedule = await client.CreateScheduleAsync(
                given.GetRequiredValue(name), given.GetRequiredValue(cron), target, message, options, context.CancellationToken);
            Print(context, schedule);
            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateRemove(CommandRunner runner)
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Do not ask for confirmation." };
        Verb verb = CreateChange(
            runner,
            "remove",
            "Remove a schedule.",
            "The messages that it has published stay. Asks for confirmation unless you specify --yes.",
            (context, client, name) =>
            {
                Confirmation.Require(context, context.Arguments.GetValue(yes), $"Remove schedule {name}?");
                return client.RemoveScheduleAsync(name, context.CancellationToken);
            });
        verb.Options.Add(yes);
        return verb;
    }

    private static Verb CreateChange(
        CommandRunner runner, string word, string summary, string details, Func<CommandContext, WiberClient, string, Task> change)
    {
        var verb = new Verb(word, summary, $"""
            {details}

            Examples:
              wiber schedule {word} nightly
            """);
        Argument<string> name = NameArgument();
        verb.Arguments.Add(name);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectAsync();
            await change(context, client, context.Arguments.GetRequiredValue(name));
            return ExitCode.Done;
        });
        return verb;
    }

    private static Argument<string> NameArgument() => new("NAME") { Description = "The name of the schedule." };

    private static async Task<int> ListAsync(CommandContext context)
    {
        using WiberClient client = await context.ConnectAsync();
        IReadOnlyList<Schedule> all = await client.GetSchedulesAsync(context.CancellationToken);
        context.Print(
            context.IsJson ? [$"{{\"schedules\":[{string.Join(',', all.Select(each => each.Json.GetRawText()))}]}}"]
            : all.Count == 0 ? ["no schedules"]
            : SchedulesText.ToTable(all, context.Palette));
        foreach (Schedule schedule in context.IsJson ? [] : all)
        {
            if (schedule.RecentRuns.FirstOrDefault(
                run => JobStatusNames.Parse(run.State) is JobStatus.Dead or JobStatus.Retrying) is { } failed)
            {
                context.Error.WriteLine($"wiber: a run failed; see: wiber jobs --run {ShellQuote.Sh(failed.Id)}");
            }
        }

        return ExitCode.Done;
    }

    private static async Task RunAsync(CommandContext context, WiberClient client, string name)
    {
        PublishAnswer run = await client.RunScheduleAsync(name, context.CancellationToken);
        context.Output.WriteLine(
            context.IsJson ? JsonLine.Of(run) : context.IsForPeople ? run.Id : $"{run.Topic}[{run.Partition}]@{run.Offset}");
        context.Warn(run.OverlapWarning);
    }

    private static async Task PrintHistoryAsync(CommandContext context, WiberClient client, string name)
    {
        Schedule schedule = (await client.GetSchedulesAsync(context.CancellationToken)).FirstOrDefault(each => each.Name == name)
            ?? throw new CommandException(ExitCode.Failed, $"schedule \"{name}\" does not exist");
        if (schedule.HiddenRunsWarning is { } warning)
        {
            context.Error.WriteLine($"wiber: {warning}");
            return;
        }

        context.Print(context.IsJson ? schedule.RecentRuns.Select(JsonLine.Of)
            : schedule.RecentRuns.Count == 0 ? ["no runs"]
            : SchedulesText.ToHistory(schedule, context.Palette, DateTimeOffset.UtcNow));
    }

    private static void Print(CommandContext context, Schedule schedule)
    {
        context.Print(context.IsJson ? [schedule.Json.GetRawText()] : SchedulesText.ToTable([schedule], context.Palette));
        if (!context.IsJson && schedule.NextRuns is [_, ..] runs)
        {
            string times = string.Join(", ", runs.Select(run => InstantText.Format(run, "ddd yyyy-MM-dd HH:mm:ss", TimeZoneInfo.Local)));
            context.Print(context.Palette.Wrap([$"next runs in {schedule.TimeZone}: {times}"]));
        }

        context.Warn(schedule.Warning);
    }
}
