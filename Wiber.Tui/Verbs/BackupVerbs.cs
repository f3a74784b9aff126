using System.CommandLine;
using System.Globalization;
using Wiber.Admin;
using Wiber.Admin.Backups;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Backups;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber backup</c>, <c>wiber backup verify</c> and <c>wiber restore</c>.</summary>
internal static class BackupVerbs
{
    private const string JsonNote = """
        With --json: {"path", "bytes", "manifest": {"cluster", "clusterId", "node", "createdAt", "lastIndex", "lastTerm", ...}}.
        A salvaged backup's manifest also has "lost": [{"topic", "partition", "firstOffset", "lastOffset", "messages"}].
        """;

    public static Verb CreateBackup(CommandRunner runner)
    {
        var verb = new Verb("backup", "Back up a running cluster to a single file.", $"""
            The backup is a consistent snapshot as of one log entry, and includes everything acknowledged before it: topics,
            messages with their offsets, IDs and timestamps, consumer groups with their offsets, and deduplication state. It is
            taken from a follower if one is available. The checksums are verified on disk before the file gets its final name.
            If FILE is a directory, a name such as wiber-20260131T120000Z.wiberbackup is generated.
            {JsonNote}

            Examples:
              wiber backup /backups/ --keep 14
              wiber backup before-upgrade.wiberbackup --node n2
              wiber backup rescue.wiberbackup --node n2 --offline      n2 is stopped
              wiber backup rescue.wiberbackup --salvage
              wiber backup rescue.wiberbackup --salvage --from corrupt.wiberbackup
              wiber backup verify before-upgrade.wiberbackup
            """);
        Argument<string> target = verb.AddArgument("FILE", "The backup file to create, or a directory for it.");
        var node = new Option<string?>("--node") { Description = "The node to back up from.", HelpName = "ID" };
        var offline = new Option<bool>("--offline")
        {
            Description = "Read the data directory of a stopped node on this machine. Requires --node.",
        };
        var salvage = new Option<bool>("--salvage")
        {
            Description =
                "If the data is corrupt, save everything that is readable, and list the lost offsets. The source is not changed.",
        };
        var from = new Option<string?>("--from")
        {
            Description = "The backup file or data directory to salvage, instead of the cluster. Requires --salvage.",
            HelpName = "PATH",
        };
        Option<string?> consistency = ConsistencyOption.Create();
        consistency.Description = "linearizable includes everything acknowledged so far. local saves the node's whole log, and "
            + "works without a quorum. Default: linearizable.";
        Option<long?> keep = BackupScheduleVerb.CreateKeep(
            "If FILE is a directory: after the backup, delete all but the newest N generated files that have this cluster's id.");
        var scheduled = new Option<bool>("--scheduled") { Description = "Report the outcome to the nodes.", Hidden = true };
        verb.AddOptions(node, offline, consistency, salvage, from, keep, scheduled);
        verb.Subcommands.Add(CreateVerify(runner));
        verb.Subcommands.Add(BackupScheduleVerb.Create(runner));
        runner.Bind(verb, context => context.Arguments.GetValue(scheduled) ? BackupScheduleVerb.RunAsync(context, RunAsync) : RunAsync(context));
        return verb;

        async Task<int> RunAsync(CommandContext context)
        {
            string path = context.Arguments.GetRequiredValue(target);
            string? id = context.Arguments.GetValue(node);
            bool isOffline = context.Arguments.GetValue(offline);
            bool isSalvage = context.Arguments.GetValue(salvage);
            long? count = context.Arguments.GetValue(keep);
            if (count is not null)
            {
                BackupRotation.RequireApplicable(path, isSalvage);
            }

            if (context.Arguments.GetValue(from) is { } source)
            {
                return isSalvage && !isOffline && id is null && source.Length > 0
                    ? await SalvageAsync(context, source, BackupFile.ForNew(path, "salvaged", DateTimeOffset.UtcNow))
                    : throw new CommandException(
                        ExitCode.Usage, "--from requires a path and --salvage, and excludes --node and --offline");
            }

            ClusterConfig config = isOffline ? context.LoadConfig() : await context.LoadClusterAsync();
            BackupFile file = BackupFile.ForNew(path, config.Name, DateTimeOffset.UtcNow);
            if (isOffline)
            {
                NodeConfig found = CommandContext.FindNode(config, id ?? throw new CommandException(
                    ExitCode.Usage, "--offline requires --node, to select the node whose data directory is backed up"));
                return isSalvage
                    ? await SalvageAsync(context, found.DataDirectory, file)
                    : await FinishAsync(await WithProgressAsync(
                        context, file, shown => new OfflineBackups(config).BackupAsync(found, shown, context.CancellationToken)));
            }

            using WiberClient client = context.Connect(config);
            ReadConsistency wanted = context.Consistency.GetValueOrDefault();
            return await FinishAsync(await WithProgressAsync(context, file, shown => isSalvage
                ? client.SalvageAsync(shown, id, wanted, context.CancellationToken)
                : client.BackupAsync(shown, id, wanted, context.CancellationToken)));

            async Task<int> FinishAsync(BackupSummary backup)
            {
                if (count is not null)
                {
                    await BackupRotation.ApplyAsync(backup, (int)count, context.Error.WriteLine, context.CancellationToken);
                }

                return Print(context, backup);
            }
        }
    }

    public static Verb CreateRestore(CommandRunner runner)
    {
        var verb = new Verb("restore", "Create a new cluster from a backup.", """
            Verifies the whole backup, then creates the data directory of the first node in cluster.toml from it. Run the command on
            that node's machine, after starting the nodes of other hosts with empty data directories. Once all nodes run, they bootstrap
            a new cluster that continues after the last entry of the backup. Its name and nodes come from cluster.toml, not from the backup.
            The command fails if a node in cluster.toml already has data on this machine, or if it finds newer data than the backup's.
            If the backup has tokens or schedules, specify with --as whether the cluster replaces the original or is a copy. Only the
            tokens of --keep-tokens stay valid. If this machine would have no admin login, a new one is saved as login.token next to
            cluster.toml.
            With --json: {"node", "dataDirectory", "manifest"}.

            Examples:
              wiber restore before-upgrade.wiberbackup && wiber up
              wiber restore last.wiberbackup --as replacement --keep-tokens admin,shop
              wiber restore last.wiberbackup --as copy --config /srv/copy/cluster.toml
            """);
        Argument<string> source = AddFile(verb);
        var options = new RestoreArguments(verb);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = context.LoadConfig();
            var file = new BackupFile(Path.GetFullPath(context.Arguments.GetRequiredValue(source)));
            var warnings = new List<string>();
            var backups = new OfflineBackups(config) { Warn = warnings.Add, RestoreOptions = options.Read(context.Arguments) };
            NodeConfig made = await WithProgressAsync(context, file, shown => backups.RestoreAsync(shown, context.CancellationToken));
            warnings.ForEach(warning => context.Error.WriteLine($"wiber: {warning}"));
            BackupManifest manifest = await file.ReadManifestAsync(context.CancellationToken);
            context.Output.WriteLine(context.IsJson
                ? JsonLine.Of(new RestoreDocument(made.Id, made.DataDirectory, manifest))
                : $"{made.Id} restored in {made.DataDirectory}: {Describe(manifest)}\nnext: wiber up");
            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateVerify(CommandRunner runner)
    {
        var verb = new Verb("verify", "Verify that a backup can be restored.", $"""
            Verifies every checksum, and then restores the backup into a temporary directory. That needs wiber-node and disk space;
            without them, the command fails.
            If the backup is corrupt, the command reports the position and exits with code 1.
            {JsonNote}

            Examples:
              wiber backup verify before-upgrade.wiberbackup
            """);
        Argument<string> source = AddFile(verb);
        var checksumsOnly = new Option<bool>("--checksums-only") { Description = "Skip the restore." };
        verb.Options.Add(checksumsOnly);
        runner.Bind(verb, async context =>
        {
            bool restores = !context.Arguments.GetValue(checksumsOnly);
            BackupSummary backup = await WithProgressAsync(
                context, new BackupFile(context.Arguments.GetRequiredValue(source)),
                shown => restores ? OfflineBackups.VerifyAsync(shown, context.CancellationToken) : shown.VerifyAsync(context.CancellationToken));
            return Print(context, backup, restores);
        });
        return verb;
    }

    private static async Task<int> SalvageAsync(CommandContext context, string source, BackupFile file) => Print(
        context, await WithProgressAsync(context, file, shown => OfflineBackups.SalvageAsync(source, shown, context.CancellationToken)));

    private static Task<T> WithProgressAsync<T>(CommandContext context, BackupFile file, Func<BackupFile, Task<T>> run) =>
        ProgressLine.RunAsync(context.Streams, report => run(file.WithProgress(report)));

    private static Argument<string> AddFile(Verb verb) => verb.AddArgument("FILE", "The backup file.");

    private static int Print(CommandContext context, BackupSummary backup, bool wasRestored = false)
    {
        context.Output.WriteLine(context.IsJson
            ? JsonLine.Of(backup)
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{backup.Path}: {backup.Bytes:N0} bytes, {(wasRestored ? "restore" : "checksums")} verified; {Describe(backup.Manifest)}"));
        return ExitCode.Done;
    }

    private static string Describe(BackupManifest manifest) =>
        $"cluster {manifest.Cluster} up to entry {manifest.LastIndex} of term {manifest.LastTerm}, "
        + $"taken from {manifest.Node} at {manifest.CreatedAt.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z"
        + (manifest.ArchiveFileCount > 0 ? $", with {Quantity.RoughBytes(manifest.ArchiveBytes)} of archive files" : "")
        + manifest.Lost switch
        {
            null => "",
            [] => "\nsalvaged; no lost messages were found",
            var lost => $"\nsalvaged, with losses:\n  {string.Join("\n  ", lost)}" + (lost.Any(range => range.LastOffset is null)
                ? "\nthe end of the log is corrupt, or other nodes may have later entries; any topics, commits and deletes in those are "
                    + "lost, and new messages reuse their offsets; if there are other nodes, salvage each and compare"
                : ""),
        };
}
