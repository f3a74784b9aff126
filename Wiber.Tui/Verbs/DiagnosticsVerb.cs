using System.CommandLine;
using Wiber.Admin.Diagnostics;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber diagnostics</c>: writes the diagnostic archive.</summary>
internal static class DiagnosticsVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("diagnostics", "Export the cluster's status, settings and logs to a zip file.", """
            The file contains no messages. The logs of nodes on other hosts require an admin token. Anything that could not be
            collected is reported and listed in about.txt. With --json: {"file", "missing": [...]}.

            Examples:
              wiber diagnostics
              wiber diagnostics case-17.zip --log-lines 100 --force
            """);
        Argument<string?> file = verb.AddArgument<string?>(
            "FILE", "The file to create. Default: wiber-diagnostic-DATE.zip.", ArgumentArity.ZeroOrOne);
        var lines = new Option<long>("--log-lines")
        {
            Description = "The number of lines to include from the end of each log.",
            HelpName = "N",
            DefaultValueFactory = _ => 10_000,
            CustomParser = NumberRule.Whole("--log-lines", 0),
        };
        var force = new Option<bool>("--force") { Description = "Overwrite an existing file." };
        verb.AddOptions(lines, force);
        runner.Bind(verb, async context =>
        {
            string path = Path.GetFullPath(
                context.Arguments.GetValue(file) is { Length: > 0 } given ? given : DiagnosticArchive.CreateFileName());
            bool overwrite = context.Arguments.GetValue(force);
            if (File.Exists(path) && !overwrite)
            {
                throw new CommandException(ExitCode.Usage, $"{path} already exists; specify another file, or add --force");
            }

            ClusterConfig config = await context.LoadClusterAsync();
            using WiberClient client = context.Connect(config);
            var archive = new DiagnosticArchive(
                client, config, context.Arguments.GetValue(lines), $"wiber {AppContext.GetData("Wiber.Version")}");
            IReadOnlyList<string> missing = await archive.WriteAsync(path, overwrite, context.CancellationToken);
            foreach (string part in missing)
            {
                context.Error.WriteLine($"not included: {part}");
            }

            context.Output.WriteLine(context.IsJson ? JsonLine.Of(new DiagnosticsDocument(path, missing)) : path);
            return ExitCode.Done;
        });
        return verb;
    }
}
