using System.CommandLine;
using System.Globalization;
using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Kafka;
using Wiber.Client.Mirroring;
using Wiber.Client.Security;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber mirror</c>: copies topics to another cluster while both are in use.</summary>
internal static class MirrorVerb
{
    private static readonly TimeSpan TerminalPace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LogPace = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a stopped mirror waits for the first response of each cluster.</summary>
    private static readonly TimeSpan FirstProbeTimeout = TimeSpan.FromSeconds(3);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("mirror", "Copy topics between Wiber or Apache Kafka clusters while both are in use.", """
            CLUSTER is a cluster.toml file, node addresses, kafka://BROKER:PORT,BROKER:PORT, or a librdkafka properties file
            NAME.properties. Kafka clusters require the Wiber.Kafka tool. Between two Wiber clusters, --token-file and WIBER_TOKEN
            apply to the source. The target's token is that of --to-token-file, or the login.token next to its cluster.toml.

            Topics that are missing on the target are created. Partitions, settings, keys, headers and timestamps are preserved,
            as is the replica count if Kafka has enough brokers, and a warning names whatever is not. The checkpoint is stored in
            the target's topic wiber.mirror, so after any interruption you can run the command again to resume. When everything is
            copied, the command reads both clusters and compares them.

            With --follow, it keeps copying new messages, topics and partitions until you press Ctrl+C.
            It then compares too, unless a cluster is down or you press Ctrl+C again; the exit code is 130 in that case.

            The exit code is 1 if the comparison finds differences, or if messages expired before this run could copy them.
            With --json: {"topics": [{"topic", "partition", "count", "missingCount", "repeatedCount", "differentCount",
            "staleCount", "expiredCount", "deletedCount", "trimmedCount", "hash", "firstFault"}], "copiedCount", "groups",
            "warnings"}.

            With --check-cutover, the command copies nothing, and reports whether the source can be switched off. The exit code
            is 0 only if it can, and if the target's replication, retention and timestamp limits are no weaker than the source's.
            With --json: {"ready", "reasons", "warnings", "topics"}.

            Examples:
              wiber mirror --from cluster.toml --to kafka://broker1:9092
              wiber mirror --from kafka://broker1:9092 --to cluster.toml --topic orders --topic prices
              wiber mirror --from cluster.toml --to client.properties --groups --follow
              wiber mirror --from cluster.toml --to client.properties --check-cutover
            """);
        Option<string> from = ClusterOption("--from", "The source cluster.");
        Option<string> to = ClusterOption("--to", "The target cluster.");
        var topics = new Option<string[]>("--topic")
        {
            Description = "Copy only this topic. Can be repeated. Default: all topics.",
            HelpName = "TOPIC",
            DefaultValueFactory = _ => [],
        };
        var groups = new Option<bool>("--groups")
        {
            Description = "Also copy consumer group offsets, so that groups can resume on the target.",
        };
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep copying new messages as they arrive." };
        var noCheck = new Option<bool>("--no-check") { Description = "Skip the final comparison." };
        var cutover = new Option<bool>("--check-cutover")
        {
            Description = "Copy nothing; report whether the source can be switched off, and why not.",
        };
        var newSource = new Option<bool>("--accept-new-source")
        {
            Description =
                "Copy a topic from its beginning if its earlier copies came from another cluster, or from before a restore.",
        };
        var weaker = new Option<bool>("--accept-weaker-target")
        {
            Description = "With --check-cutover, accept fewer replicas, a shorter retention, narrower timestamp limits or expiring offsets.",
        };
        var toToken = new Option<string?>("--to-token-file") { Description = "A file that contains the target's API token.", HelpName = "FILE" };
        verb.AddOptions(from, to, toToken, topics, groups, follow, noCheck, cutover, weaker, newSource);
        runner.Bind(verb, async context =>
        {
            bool isFollowing = context.Arguments.GetValue(follow);
            if (context.Arguments.GetValue(cutover) && (isFollowing || context.Arguments.GetValue(newSource)))
            {
                throw new CommandException(
                    ExitCode.Usage,
                    "--check-cutover copies nothing, so it cannot be combined with --follow or --accept-new-source");
            }

            if (context.Arguments.GetValue(weaker) && !context.Arguments.GetValue(cutover))
            {
                throw new CommandException(ExitCode.Usage, "--accept-weaker-target requires --check-cutover");
            }

            MirrorSide source = await OpenAsync(context, context.Arguments.GetRequiredValue(from), context.ClientOptions);

            // A Kafka source has no token, so --token-file can only be the target's.
            string? tokenPath = context.Arguments.GetValue(toToken) ?? (source.IsKafka ? context.ClientOptions.TokenPath : null);
            MirrorSide target = await OpenAsync(
                context,
                context.Arguments.GetRequiredValue(to),
                context.ClientOptions with { Token = tokenPath is null ? null : ApiToken.ReadFile(tokenPath), TokenPath = tokenPath });
            target = target with { AcceptWeakerTarget = context.Arguments.GetValue(weaker) };
            using (source.Client)
            using (target.Client)
            {
                string[] wanted = context.Arguments.GetValue(topics)!;
                if (context.Arguments.GetValue(cutover))
                {
                    bool compare = !context.Arguments.GetValue(noCheck);
                    return Print(
                        context, await CutoverCheck.RunAsync(source, target, wanted, compare, context.CancellationToken));
                }

                bool hasGroups = context.Arguments.GetValue(groups);
                var options = new MirrorOptions
                {
                    Topics = wanted,
                    FollowGroups = hasGroups,
                    AcceptNewSource = context.Arguments.GetValue(newSource),
                    Report = text => context.Error.WriteLine($"{(context.Streams.IsErrorTerminal ? TerminalWriter.EraseLine : "")}wiber: {text}"),
                };
                ClusterMirror mirror = await ClusterMirror.OpenAsync(source, target, options, context.CancellationToken);
                await CopyAsync(context, mirror, isFollowing);
                bool isCompared = !context.Arguments.GetValue(noCheck);
                Task<int> Finish(CancellationToken token) => FinishAsync(context, mirror, hasGroups, isCompared, token);
                return isFollowing
                    ? await FinishStoppedAsync(context, mirror, source, target, Finish)
                    : await Finish(context.CancellationToken);
            }
        });
        return verb;
    }

    private static Option<string> ClusterOption(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "CLUSTER",
        Required = true,
    };

    private static async Task<MirrorSide> OpenAsync(CommandContext context, string text, WiberClientOptions options)
    {
        if (ClusterAddresses.TryParse(text, out IReadOnlyList<Uri>? nodes))
        {
            return new MirrorSide(new WiberClient(nodes, options), IsKafka: false);
        }

        if (!KafkaPlace.IsPlace(text))
        {
            return new MirrorSide(new WiberClient(ClusterConfig.Load(ClusterConfig.Locate(text)), options), IsKafka: false);
        }

        return KafkaPlace.TryParse(text, out KafkaPlace? place, out string problem)
            ? new MirrorSide(await context.ConnectAsync(place), IsKafka: true)
            : throw new CommandException(ExitCode.Usage, problem);
    }

    /// <summary>Copies and reports progress. With --follow, Ctrl+C ends it successfully.</summary>
    private static async Task CopyAsync(CommandContext context, ClusterMirror mirror, bool isFollowing)
    {
        Task copying = isFollowing ? mirror.FollowAsync(context.CancellationToken) : mirror.CopyAsync(context.CancellationToken);
        var progress = new MirrorProgress(mirror);
        bool isTerminal = context.Streams.IsErrorTerminal;
        while (await Task.WhenAny(copying, Task.Delay(isTerminal ? TerminalPace : LogPace)) != copying)
        {
            string line = progress.Describe();
            context.Error.Write(isTerminal ? TerminalWriter.EraseLine + line : $"wiber: {line}{Environment.NewLine}");
        }

        context.Error.Write(isTerminal ? TerminalWriter.EraseLine : "");
        try
        {
            await copying;
        }
        catch (OperationCanceledException) when (isFollowing && context.CancellationToken.IsCancellationRequested)
        {
            // This is how following ends.
        }
    }

    /// <summary>Copies the group offsets, compares both clusters, and prints the result.</summary>
    private static async Task<int> FinishAsync(
        CommandContext context, ClusterMirror mirror, bool hasGroups, bool isCompared, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> moved = hasGroups ? await mirror.CopyGroupsAsync(cancellationToken) : [];
        IReadOnlyList<MirrorCheck> checks = [];
        if (isCompared)
        {
            context.Error.WriteLine("wiber: comparing");
            checks = await mirror.CheckAsync(cancellationToken);
        }

        Print(context, mirror, checks, moved);
        bool isComplete = checks.All(check => check.IsRight) && mirror.Partitions.All(each => each.ExpiredCount == 0);
        return isComplete ? ExitCode.Done : ExitCode.Failed;
    }

    /// <summary>Finishes after a signal has ended --follow, unless another signal arrives or a cluster is down.</summary>
    private static async Task<int> FinishStoppedAsync(
        CommandContext context,
        ClusterMirror mirror,
        MirrorSide source,
        MirrorSide target,
        Func<CancellationToken, Task<int>> finish)
    {
        using var interrupt = new Interrupt();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(interrupt.Token, context.KafkaLost);
        Task<int> finishing = finish(ending.Token);
        Task sourceDown = WaitForOutageAsync(source.Client, mirror, ending.Token);
        Task targetDown = WaitForOutageAsync(target.Client, mirror, ending.Token);
        Task first = await Task.WhenAny(finishing, sourceDown, targetDown);
        await ending.CancelAsync();
        await Task.WhenAll(finishing, sourceDown, targetDown).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (first == finishing || !first.IsCompletedSuccessfully || finishing.IsCompletedSuccessfully)
        {
            return await finishing;
        }

        context.Error.WriteLine(
            $"wiber: the {(first == sourceDown ? "source" : "target")} does not respond, so the mirror stops without the final "
            + "comparison and group offsets");
        Print(context, mirror, [], []);
        return ExitCode.Interrupted;
    }

    /// <summary>Returns when a cluster cannot serve a read.</summary>
    private static async Task WaitForOutageAsync(WiberClient client, ClusterMirror mirror, CancellationToken cancellationToken)
    {
        for (TimeSpan timeout = FirstProbeTimeout; ; timeout = Timeout.InfiniteTimeSpan)
        {
            Task probe = mirror.Partitions is [var first, ..]
                ? client.FetchPageAsync(
                    first.Topic, new(FetchStart.Latest, Limit: 1) { EndsAtStableOffset = true }, partition: 0,
                    cancellationToken: cancellationToken)
                : client.GetTopicsAsync(cancellationToken);
            try
            {
                await probe.WaitAsync(timeout, cancellationToken);
            }
            catch (WiberApiException error) when (!error.IsTransient)
            {
                // A rejection is a response.
            }
            catch (Exception error) when (error is WiberApiException or TimeoutException)
            {
                return;
            }

            await Task.Delay(ProbeInterval, cancellationToken);
        }
    }

    private static int Print(CommandContext context, CutoverReport report)
    {
        context.Print(context.IsJson ? [JsonLine.Of(report)] : MirrorText.Of(report, context.Palette));
        return report.Ready ? ExitCode.Done : ExitCode.Failed;
    }

    private static void Print(
        CommandContext context, ClusterMirror mirror, IReadOnlyList<MirrorCheck> checks, IReadOnlyList<string> groups)
    {
        long copied = mirror.Partitions.Sum(each => each.CopiedCount);
        if (context.IsJson)
        {
            context.Output.WriteLine(JsonLine.Of(
                new MirrorDocument { Topics = checks, CopiedCount = copied, Groups = groups, Warnings = mirror.Warnings }));
            return;
        }

        context.Print(MirrorText.Of(checks, context.Palette));
        string groupsPart = groups.Count switch
        {
            0 => "",
            1 => "; offsets of 1 group copied",
            _ => $"; offsets of {groups.Count} groups copied",
        };
        long left = mirror.Partitions.Sum(each => each.LeftCount);
        string leftPart = left == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $", {left:N0} offsets left");
        string hiddenPart = new MirrorProgress(mirror).DescribeHidden() is { } hidden ? $", {hidden}" : "";
        context.Output.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{copied:N0} messages copied{leftPart}{hiddenPart}{groupsPart}"));
    }
}
