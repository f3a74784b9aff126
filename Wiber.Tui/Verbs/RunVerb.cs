using System.CommandLine;
using Wiber.Client.Consuming;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber run</c>: runs a program for each message of a topic, as a member of a consumer group.</summary>
internal static class RunVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("run", "Run a program for each message of a topic.", """
            The command joins a consumer group. For the jobs of a queue, use wiber queue run.

            The program receives the payload on standard input and the metadata in environment variables: WIBER_MESSAGE_TOPIC,
            _PARTITION, _OFFSET, _GROUP, _ATTEMPT, _ID, _KEY, _SENDER, _RECIPIENT, _CONTENT_TYPE and _TIMESTAMP. A header named
            "trace-id" becomes WIBER_HEADER_TRACE_ID. With --json, standard input contains the whole message as one line of JSON.

            If the program exits with code 0, the message is committed. Otherwise the message is retried after a backoff, which
            blocks its partition. By default, retries continue until the program succeeds. With --attempts N, a message that fails N
            times is moved to the dead-letter topic TOPIC.dead, with the end of standard error as the reason. See wiber dead.

            A program may take as long as it needs, even while other workers join. With --time-limit, a program that takes longer is
            stopped, and the attempt fails. To stop a program, the worker sends SIGTERM to it and its child processes, and kills them
            5 seconds later; on Windows, it kills them at once. A stopped program has not succeeded, whatever its exit code.

            Messages are processed one at a time, or up to N at a time with --parallel. In parallel mode, messages with the same key
            are processed in order, messages without a key in any order, and a failed message blocks only its own key.

            Start several instances to share the work. Each partition is assigned to one of them.

            The command runs until Ctrl+C or SIGTERM. Running programs then have the shutdown grace to finish. After that, or at a
            second Ctrl+C, they are stopped, and their messages are redelivered.

            On Unix, programs share the terminal by default: they can prompt, as sudo and ssh do, but Ctrl+C interrupts them at once.
            Specify a --shutdown-grace above 0 to detach them from the terminal, so that they can finish after Ctrl+C.

            Examples:
              wiber run orders --group billing -- python3 charge.py
              wiber run orders --group billing --attempts 5 --pause 2s -- ./charge --verbose
              wiber run orders --group billing --parallel 8 --time-limit 5m -- ./charge
              wiber run prices --group clerks --reply -- ./price    reply to: wiber request prices tea
              wiber run orders --group audit --json -- sh -c 'cat >> orders.jsonl'
            """);
        verb.DefinesJobs = true;
        Argument<string> topic = verb.AddArgument("TOPIC", "The topic to consume.");
        var program = new ProgramArguments();
        var membership = new ConsumerArguments();
        var latest = new Option<bool>("--latest")
        {
            Description = "If the group has no committed offset, start with new messages. Default: start with the earliest message.",
        };
        var payloadFile = new Option<bool>("--payload-file")
        {
            Description = "Pass the payload in a private file that WIBER_MESSAGE_PAYLOAD_FILE names, and leave standard input empty, "
                + "so that no prompt or shell can read the payload as commands.",
        };
        var retries = new RetryArguments();
        verb.Arguments.Add(program.Program);
        Array.ForEach<Option>(
            [membership.Group, .. membership.OfSession, latest, .. program.All, payloadFile, .. retries.All], verb.Options.Add);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(membership.Group) is null)
            {
                result.AddError("--group is missing; for a queue, use wiber queue run QUEUE --stdin -- PROGRAM");
            }
        });
        retries.AddRules(verb);
        runner.AddKafka(verb);
        runner.Bind(verb, context =>
        {
            ParseResult arguments = context.Arguments;
            GroupConsumerOptions options = membership.Read(context, arguments.GetRequiredValue(topic)) with
            {
                Start = arguments.GetValue(latest) ? FetchStart.Latest : FetchStart.Earliest,
                Retry = retries.Read(arguments),
            };
            return program.RunAsync(context, arguments.GetValue(membership.Group)!, options, arguments.GetValue(payloadFile));
        });
        return verb;
    }
}
