using System.CommandLine;
using Wiber.Client.Kafka;

namespace Wiber.Tui.CommandLine;

/// <summary>The options that every verb has.</summary>
internal sealed class GlobalOptions
{
    private const double TimeoutSecondsMin = 0.1;
    private const double TimeoutSecondsMax = 3600;

    public Option<string?> Config { get; } = new("--config", "-c")
    {
        Description = "The cluster configuration file, or node addresses such as https://a:9101,https://b:9101. "
            + "Default: WIBER_CONFIG, then cluster.toml in the current directory, then that of this machine's services.",
        HelpName = "FILE",
        Recursive = true,
    };

    public Option<bool> Json { get; } = new("--json")
    {
        Description = "Print results as JSON: one document, or one document per line for a stream of results.",
        Recursive = true,
    };

    public Option<double> Timeout { get; } = new("--request-timeout", "--timeout")
    {
        Description = "The timeout for a request to the cluster in seconds, including all retries. "
            + "If omitted, only time without progress counts. Commands that declare, start or run jobs need the long name.",
        HelpName = "SECONDS",
        Recursive = true,
        DefaultValueFactory = _ => 10,
        CustomParser = NumberRule.Seconds("--timeout", TimeoutSecondsMin, TimeoutSecondsMax),
    };

    public Option<string?> TokenFile { get; } = new("--token-file")
    {
        Description = "A file that contains the API token. Default: WIBER_TOKEN if set, otherwise the file named by WIBER_TOKEN_FILE.",
        HelpName = "FILE",
        Recursive = true,
    };

    /// <summary>Of the verbs that a Kafka cluster has something for; see <see cref="CommandRunner.AddKafka"/>.</summary>
    public Option<KafkaPlace?> Kafka { get; } = new("--kafka")
    {
        Description = "Use an Apache Kafka cluster, given as a broker list or a librdkafka properties file. Requires the Wiber.Kafka tool.",
        HelpName = "BROKER:PORT,...|FILE",
        Recursive = true,
        CustomParser = result =>
        {
            try
            {
                if (!KafkaPlace.TryParse(result.Tokens[0].Value, out KafkaPlace? place, out string problem))
                {
                    result.AddError($"--kafka: {problem}");
                }

                return place;
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                // Parsing precedes the command's own error handling.
                result.AddError($"--kafka: {error.Message}");
                return null;
            }
        },
    };

    public void AddTo(Command root)
    {
        root.Options.Add(Config);
        root.Options.Add(Json);
        root.Options.Add(Timeout);
        root.Options.Add(TokenFile);
    }
}

/// <summary>Asks before something is lost for good.</summary>
internal static class Confirmation
{
    /// <summary>Adds the option that confirms in advance.</summary>
    public static Option<bool> AddOption(Command command)
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Do not ask for confirmation." };
        command.Options.Add(yes);
        return yes;
    }

    /// <param name="context">Where to ask.</param>
    /// <param name="isGiven">The answer is yes already.</param>
    /// <param name="question">What would be lost.</param>
    /// <exception cref="CommandException">The answer is no, or there is nobody to ask.</exception>
    public static void Require(CommandContext context, bool isGiven, string question)
    {
        if (isGiven)
        {
            return;
        }

        RequirePossible(context, isGiven);
        context.Error.Write($"{question} [y/N] ");
        context.Error.Flush();
        using var answer = new StreamReader(context.Streams.Input, leaveOpen: true);
        if (answer.ReadLine()?.Trim().ToLowerInvariant() is not ("y" or "yes"))
        {
            throw new CommandException(ExitCode.Failed, "cancelled; nothing was changed");
        }
    }

    /// <exception cref="CommandException">Confirmation is needed, and standard input is not a terminal.</exception>
    public static void RequirePossible(CommandContext context, bool isGiven)
    {
        if (!isGiven && !context.Streams.IsInputTerminal)
        {
            throw new CommandException(ExitCode.Usage, "cannot ask for confirmation because standard input is not a terminal; add --yes");
        }
    }
}
