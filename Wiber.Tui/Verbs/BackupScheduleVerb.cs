using System.CommandLine;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber backup schedule</c>.</summary>
internal static class BackupScheduleVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("schedule", "Back up the cluster every day, and delete old backups.", """
            Installs a systemd timer or a Windows scheduled task on this machine, and takes the first backup. The job uses the same
            cluster.toml and admin token as this command. An existing schedule for that cluster.toml is replaced.
            With --json: {"id", "outcome": "scheduled|removed|none"}.

            Examples:
              sudo wiber backup schedule /var/backups/wiber          in the admin directory
              sudo wiber backup schedule /backups --keep 30 --at 22:30 --token-file backup.token
              sudo wiber backup schedule --remove
            """);
        Argument<string?> folder = verb.AddArgument<string?>("DIRECTORY", "The directory for the backups.", ArgumentArity.ZeroOrOne);
        Option<long?> keep = CreateKeep($"The number of backups to keep. Default: {BackupSchedule.KeepDefault}.");
        var at = new Option<string?>("--at")
        {
            Description = $"The local time of day. Default: {BackupSchedule.TimeDefault}.",
            HelpName = "HH:MM",
        };
        var remove = new Option<bool>("--remove") { Description = "Remove the schedule, and keep the backups." };
        Option<bool> user = ServiceVerb.CreateUser();
        verb.AddOptions(keep, at, remove, user);
        runner.Bind(verb, async context =>
        {
            ParseResult given = context.Arguments;
            (string? target, long? count, string? time) = (given.GetValue(folder), given.GetValue(keep), given.GetValue(at));
            if (given.GetValue(remove) ? (target, count, time) is not (null, null, null) : string.IsNullOrWhiteSpace(target))
            {
                throw new CommandException(ExitCode.Usage, "specify either a directory, or --remove without --keep and --at");
            }

            var schedule = new BackupSchedule(ServiceManager.Of(context.LoadConfig(), given.GetValue(user)));
            if (target is null)
            {
                return await schedule.RemoveAsync(context.ClientOptions, context.CancellationToken)
                    ? Print(context, schedule, "removed", "removed")
                    : Print(context, schedule, "none", "was not scheduled");
            }

            target = Path.GetFullPath(target);
            count ??= BackupSchedule.KeepDefault;
            time ??= BackupSchedule.TimeDefault;
            await schedule.InstallAsync(
                target, (int)count, BackupSchedule.ParseTime(time), context.ClientOptions, context.CancellationToken);
            return Print(context, schedule, "scheduled", $"runs daily at {time} and keeps {count}; the first backup is in {target}");
        });
        return verb;
    }

    /// <summary>Runs the schedule's backup, and reports its outcome for the list of problems.</summary>
    public static async Task<int> RunAsync(CommandContext context, Func<CommandContext, Task<int>> backUp)
    {
        using WiberClient client = context.Connect(await context.LoadClusterAsync());
        int exitCode = ExitCode.Failed;
        try
        {
            exitCode = await backUp(context);
            return exitCode;
        }
        finally
        {
            await client.ReportBackupScheduleAsync(exitCode == ExitCode.Done ? "ok" : "failed", CancellationToken.None);
        }
    }

    public static Option<long?> CreateKeep(string description) => NumberOption.Whole("--keep", 1, int.MaxValue, description);

    private static int Print(CommandContext context, BackupSchedule schedule, string outcome, string text)
    {
        context.Output.WriteLine(context.IsJson ? JsonLine.Of(new ScheduleDocument(schedule.Name, outcome)) : $"{schedule.Name} {text}");
        return ExitCode.Done;
    }
}
