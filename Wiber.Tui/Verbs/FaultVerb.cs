using System.CommandLine;
using System.Diagnostics;
using System.Text.Json;
using Wiber.Admin.Faults;
using Wiber.Client.Configuration;
using Wiber.Client.Faults;
using Wiber.Protocol.Faults;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber fault add|run|verify|clear</c>: tests an application against faults.</summary>
internal static class FaultVerb
{
    private const long WaitMsDefault = 30_000;
    private const int NamesBytesMax = 64 << 20;

    public static Verb Create(CommandRunner runner) => new("fault", "Test your application against faults at exact messages.", """
        Examples:
          wiber fault add LoseAck --topic orders --at 7
          wiber fault verify orders --group billing --by order --results invoices.txt --once
          wiber fault clear
        """)
    {
        Subcommands = { CreateAdd(runner), CreateRun(runner), CreateVerify(runner), CreateClear(runner) },
    };

    private static Verb CreateAdd(CommandRunner runner)
    {
        var verb = new Verb("add", "Inject a fault, at once or at an exact message, delivery or commit.", """
            The nodes apply the fault, so it reaches every client. Faults survive a failover, expire after 10 minutes, and are
            accepted only from a node's own machine. With --json: {"rules": [{"id", "fault", "position"}]}.

            Examples:
              wiber fault add Redeliver --group billing --at 7
              wiber fault add Cut --duration 2s
              wiber fault add DropLink --node n1 --to n2
              wiber fault add Random --seed 42
            """);
        Argument<string> kind = verb.AddArgument("KIND", $"The fault: {string.Join(", ", Enum.GetNames<FaultKind>())}.");
        Option<string?> topic = Text("--topic", "TOPIC", "The topic whose messages are counted. Default: the only one.");
        Option<string?> group = Text("--group", "GROUP", "The consumer group or queue. Default: the only one, if the fault needs it.");
        var at = new Option<int?>("--at") { Description = "Fire at the Nth message from now. Default: the next one, or at once.", HelpName = "N" };
        Option<string?> on = Text("--on", "POINT", "What --at counts: Message, Delivery or Commit. Default: Commit with --group.");
        var hold = new Option<bool>("--hold") { Description = "Also hold the point until `wiber fault run` has run its program." };
        Option<long?> duration = Time("--duration", "How long a Cut, Delay, DropLink or FillDisk lasts. Default: 1s with --at, else until verify or clear.");
        Option<long?> delay = Time("--delay", "The time that Delay adds to each request. Default: 500ms.");
        Option<string?> node = Text("--node", "NODE", "The node of DropLink, FillDisk or LoseDisk.");
        Option<string?> to = Text("--to", "NODE", "The node that DropLink keeps from hearing --node. Default: all others.");
        var seed = new Option<int?>("--seed") { Description = "The seed of Random.", HelpName = "N" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Do not ask for confirmation before LoseDisk deletes a node's data." };
        verb.AddOptions(topic, group, at, on, hold, duration, delay, node, to, seed, yes);
        runner.Bind(verb, async context =>
        {
            ParseResult arguments = context.Arguments;
            var fault = new Fault(Parse<FaultKind>("kind", arguments.GetRequiredValue(kind)))
            {
                Topic = arguments.GetValue(topic),
                Group = arguments.GetValue(group),
                At = arguments.GetValue(at),
                On = arguments.GetValue(on) is { } point ? Parse<FaultPoint>("point", point) : null,
                Hold = arguments.GetValue(hold),
                DurationMs = arguments.GetValue(duration),
                DelayMs = arguments.GetValue(delay),
                Node = arguments.GetValue(node),
                To = arguments.GetValue(to),
                Seed = arguments.GetValue(seed),
            };
            FaultControl faults = await ConnectAsync(context);
            if (NodeRecovery.FindQuestion(faults.Config, fault) is { } question)
            {
                Confirmation.Require(context, arguments.GetValue(yes), question);
            }

            FaultRule[] rules = await faults.AddAsync(fault, context.CancellationToken);
            Save(faults);
            context.Print(context.IsJson
                ? [JsonSerializer.Serialize(FaultRecord.Empty with { Rules = rules }, FaultRecordJson.Default.FaultRecord)]
                : rules.Select(rule => rule.Fault).DefaultIfEmpty(fault).Select(each => $"added {each}"));
            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateRun(CommandRunner runner)
    {
        var verb = new Verb("run", "Run a program at each point that the added faults hold.", """
            Waits until a fault holds its point, runs the program, and then releases the point. It exits when no added fault can hold
            a point any more. If the program fails, so do this command and `wiber fault verify`.

            Examples:
              wiber fault add Hold --group billing --at 7
              wiber fault run -- ./restart-billing
            """);
        Argument<string[]> program = verb.AddArgument<string[]>(
            "PROGRAM", "The program and its arguments, after --.", ArgumentArity.OneOrMore);
        runner.Bind(verb, async context =>
        {
            string[] command = context.Arguments.GetRequiredValue(program);
            FaultControl faults = await ConnectAsync(context);
            FaultRule[] rules = (await faults.ReadAsync(withEvents: false, context.CancellationToken)).Rules;
            if (!rules.Any(rule => rule is { Fault.Hold: true, ReleasedUs: null }))
            {
                throw new CommandException(ExitCode.Failed, "no fault holds a point; first run `wiber fault add Hold`");
            }

            List<string> errors = await faults.RunHeldAsync(rules, RunAsync, context.CancellationToken);
            Save(faults);
            return errors is [var error, ..]
                ? throw new CommandException(ExitCode.Failed, error)
                : ExitCode.Done;

            // The program is not supervised, because the consumer that it restarts must outlive it.
            async Task RunAsync(CancellationToken cancellationToken)
            {
                using Process process = Process.Start(command[0], command.Skip(1));
                await process.WaitForExitAsync(cancellationToken);
                if (process.ExitCode != 0)
                {
                    throw new CommandException(ExitCode.Failed, $"{command[0]} exited with {process.ExitCode}");
                }
            }
        });
        return verb;
    }

    private static Verb CreateVerify(CommandRunner runner)
    {
        var verb = new Verb("verify", "Compare a topic's messages with the results of your application.", """
            Waits for the group, and compares the messages since the last `wiber fault clear`. Exits with 1 if any were lost, repeated or
            reordered, or if a fault never fired, and then writes an HTML timeline.
            With --json: {"summary", "lost", "repeated", "reordered", "findings": [{"cause", "steps"}], "passed", "timeline"}.

            Examples:
              wiber fault verify orders --group billing --by order --results invoices.txt --once --in-order
            """);
        Argument<string> topic = verb.AddArgument("TOPIC", "The topic.");
        Option<string?> group = Text("--group", "GROUP", "The consumer group or queue to wait for.");
        Option<string?> by = Text("--by", "FIELD", "The field of the JSON payload that names a message. Default: the whole payload.");
        Option<string?> results = Text("--results", "FILE", "The name of each result, one per line, in order. Default: the stored messages.");
        Option<string?> expected = Text("--expected", "FILE", "The names that the application was asked to send, one per line.");
        var once = new Option<bool>("--once") { Description = "Fail if a name has more than one result." };
        var inOrder = new Option<bool>("--in-order") { Description = "Fail unless the results of each key are in the stored order." };
        Option<string?> timeline = Text("--timeline", "FILE", "The HTML file or the folder to write on failure. Default: a new file in TestResults.");
        Option<long?> within = Time("--within", "How long the group may make no progress. Default: 30s.");
        verb.AddOptions(group, by, results, expected, once, inOrder, timeline, within);
        runner.Bind(verb, async context =>
        {
            ParseResult arguments = context.Arguments;
            var check = new DeliveryCheck(arguments.GetRequiredValue(topic))
            {
                Group = arguments.GetValue(group),
                Results = arguments.GetValue(results) is { } file ? () => ReadNames(file) : null,
                Expected = arguments.GetValue(expected) is { } list ? ReadNames(list) : null,
                Once = arguments.GetValue(once),
                InOrder = arguments.GetValue(inOrder),
                Timeline = arguments.GetValue(timeline),
            };
            check = arguments.GetValue(by) is { } field ? check with { By = message => ReadField(message, field) } : check;
            var timeout = TimeSpan.FromMilliseconds(arguments.GetValue(within) ?? WaitMsDefault);
            DeliveryVerdict verdict = await new DeliveryAssertion(await ConnectAsync(context), check, timeout).RunAsync(context.CancellationToken);
            context.Print([context.IsJson ? JsonSerializer.Serialize(verdict, VerdictJson.Default.DeliveryVerdict) : verdict.ToString()]);
            return verdict.Passed ? ExitCode.Done : ExitCode.Failed;
        });
        return verb;
    }

    private static Verb CreateClear(CommandRunner runner)
    {
        var verb = new Verb("clear", "Undo every fault, and wait until the cluster is healthy.", """
            Removes the added faults, and starts, resumes and heals the nodes of this machine. A later `wiber fault verify` ignores the
            earlier messages.

            Examples:
              wiber fault clear
            """);
        Option<long?> within = Time("--within", "How long to wait for the nodes. Default: 30s.");
        verb.Options.Add(within);
        runner.Bind(verb, async context =>
        {
            var timeout = TimeSpan.FromMilliseconds(context.Arguments.GetValue(within) ?? WaitMsDefault);
            FaultControl faults = await ConnectAsync(context);
            await new NodeRecovery(faults).ClearAsync(timeout, context.CancellationToken);
            Save(faults);
            context.Print(context.IsJson ? [] : ["no faults; all nodes are ready"]);
            return ExitCode.Done;
        });
        return verb;
    }

    private static Option<string?> Text(string name, string value, string description) => new(name) { Description = description, HelpName = value };

    private static Option<long?> Time(string name, string description) =>
        new(name) { Description = description, HelpName = "TIME", CustomParser = QuantityRule.Time(name, examples: "500ms or 2s") };

    private static async Task<FaultControl> ConnectAsync(CommandContext context)
    {
        ClusterConfig config = await context.LoadClusterAsync();
        var faults = new FaultControl(config, context.ConnectLazily(config)());
        faults.Remember(new FaultMemory(config).Load());
        return faults;
    }

    private static void Save(FaultControl faults) => new FaultMemory(faults.Config).Save(faults.Remember(FaultRecord.Empty));

    private static T Parse<T>(string kind, string text)
        where T : struct, Enum =>
        Enum.GetNames<T>().Contains(text.Replace("-", ""), StringComparer.OrdinalIgnoreCase)
            ? Enum.Parse<T>(text.Replace("-", ""), ignoreCase: true)
            : throw new CommandException(ExitCode.Usage, FaultNames.FindProblem(kind, text, Enum.GetNames<T>())!);

    private static string[] ReadNames(string path) =>
        InputText.ReadFile(path, NamesBytesMax).Split(['\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string ReadField(Message message, string field)
    {
        try
        {
            using var payload = JsonDocument.Parse(message.GetBytes());
            return payload.RootElement.GetProperty(field).ToString();
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"--by: {message.Topic}[{message.Partition}]@{message.Offset} is not a JSON object with the field \"{field}\": "
                + DeliveryHistory.Shorten(message.GetText()));
        }
    }
}
