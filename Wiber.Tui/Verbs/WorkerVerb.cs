using System.CommandLine;
using Wiber.Platform.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber worker</c>: workers that the system starts.</summary>
internal static class WorkerVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("worker", "Install workers as system services.", """
            A worker becomes a systemd unit or a Windows service named wiber-worker-NAME, and restarts after a failure. To run a
            worker in this terminal, use wiber queue run. For PowerShell handlers, use Install-WiberWorker.

            Examples:
              sudo wiber worker install render -- ./render
              wiber worker status
              sudo wiber worker uninstall render
            """);
        verb.Subcommands.Add(WorkerInstallVerb.Create(runner));
        verb.Subcommands.Add(WorkerInstallVerb.CreateForScript(runner));
        verb.Subcommands.Add(CreateStatus(runner));
        verb.Subcommands.Add(CreateUninstall(runner));
        verb.Subcommands.Add(CreateHost(runner));
        return verb;
    }

    public static Argument<string> CreateName() => new("NAME") { Description = "The name of the worker on this machine." };

    /// <summary>Prints a worker, or all if the name is null, and fails if one of them has failed.</summary>
    public static async Task<int> PrintAsync(CommandContext context, WorkerInstaller installer, string? name)
    {
        var workers = new List<WorkerStatus>();
        foreach (string each in name is null ? installer.ListNames() : [name])
        {
            if (await installer.FindAsync(each, context.CancellationToken) is { } found)
            {
                workers.Add(found);
            }
            else if (name is not null)
            {
                throw NotInstalled(name);
            }
        }

        context.Print(context.IsJson ? workers.Select(SetupJson.Of) : ToTable(workers, context.Palette));
        string[] failures = [.. workers.Where(each => each.State == "failed").Select(each => $"{each.Service} has failed (log: {each.Log})")];
        return failures.Length == 0 ? ExitCode.Done : throw new CommandException(ExitCode.Failed, string.Join("; ", failures));
    }

    public static IEnumerable<string> ToTable(List<WorkerStatus> workers, Palette palette)
    {
        var table = new TextTable("name", "state", "account", "version", "command") { Optional = ["version"], WrapsLast = true };
        workers.ForEach(worker => table.Add(
            new Cell(worker.Name),
            new Cell(worker.State, worker.State == "failed" ? Tone.Bad : Tone.Plain),
            new Cell(worker.Account ?? "-"),
            new Cell(worker.Version ?? "-"),
            new Cell(worker.Command)));
        return table.Lines(palette);
    }

    private static CommandException NotInstalled(string name) =>
        new(ExitCode.Failed, $"worker \"{name}\" is not installed on this machine; a per-user worker requires --user (-User)");

    private static Verb CreateStatus(CommandRunner runner)
    {
        var verb = new Verb("status", "Show the worker services of this machine.", """
            The state is running, starting, stopping, stopped or failed. Exits with code 1 if a worker has failed. With --json, prints
            one line per worker: {"name", "service", "state", "account", "command", "directory", "config", "version", "log"}.

            Examples:
              wiber worker status
              wiber worker status render --user
            """);
        Argument<string> name = CreateName();
        name.Arity = ArgumentArity.ZeroOrOne;
        Option<bool> user = ServiceVerb.CreateUser();
        verb.Arguments.Add(name);
        verb.Options.Add(user);
        runner.Bind(verb, context =>
            PrintAsync(context, WorkerInstaller.Open(context.Arguments.GetValue(user)), context.Arguments.GetValue(name)));
        return verb;
    }

    private static Verb CreateUninstall(CommandRunner runner)
    {
        var verb = new Verb("uninstall", "Stop and remove a worker service.", """
            Running jobs may finish within the worker's shutdown grace. The queue and its jobs are kept.
            With --json: {"id", "outcome": "removed"}.

            Examples:
              sudo wiber worker uninstall render
            """);
        Argument<string> name = CreateName();
        Option<bool> user = ServiceVerb.CreateUser();
        verb.Arguments.Add(name);
        verb.Options.Add(user);
        runner.Bind(verb, async context =>
        {
            string worker = context.Arguments.GetRequiredValue(name);
            if (!await WorkerInstaller.Open(context.Arguments.GetValue(user)).UninstallAsync(worker, context.CancellationToken))
            {
                throw NotInstalled(worker);
            }

            context.Output.WriteLine(context.IsJson ? JsonLine.Of(new ScheduleDocument(worker, "removed")) : $"{worker} removed");
            return ExitCode.Done;
        });
        return verb;
    }

    private static Command CreateHost(CommandRunner runner)
    {
        var folder = new Argument<string>("DIRECTORY") { Description = "The directory of an installed worker." };
        var command = new Command("host", "Run as the main process of a worker service.") { Hidden = true };
        command.Arguments.Add(folder);
        runner.Bind(command, context =>
        {
            var files = new WorkerFiles(context.Arguments.GetRequiredValue(folder));
            if (OperatingSystem.IsWindows())
            {
                return Task.FromResult(WindowsWorkerService.Run(files));
            }

            var host = new WorkerHost(files, TextWriter.Synchronized(context.Error).WriteLine)
            {
                OnReady = () => SystemdNotice.Send(SystemdNotice.Ready),
                OnStopping = timeout => SystemdNotice.Send($"EXTEND_TIMEOUT_USEC={(long)(timeout + WorkerHost.StopMargin).TotalMicroseconds}"),
            };
            return host.RunAsync(context.CancellationToken);
        });
        return command;
    }
}
