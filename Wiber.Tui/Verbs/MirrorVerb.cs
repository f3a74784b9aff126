using System.CommandLine;
using System.Globalization;
using System.Runtime.InteropServices;
using Wiber.Client.Configuration;
using Wiber.Client.Kafka;
using Wiber.Client.Mirroring;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber mirror</c>: copies topics to another cluster while both are in use.</summary>
internal static class MirrorVerb
{
    private static readonly TimeSpan TerminalPace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LogPace = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan GroupPace = TimeSpan.FromSeconds(10);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("mirror", "Copy topics between Wiber or Apache Kafka clusters while both are in use.", """
            CLUSTER is a cluster.toml file, kafka://BROKER:PORT,BROKER:PORT, or a librdkafka properties file NAME.properties. Kafka
            clusters require the Wiber.Kafka tool.

            Topics that are missing on the target are created. Partitions, keys, headers and timestamps are preserved. Each copy
            carries its source offset in the header wiber-mirror-offset, so after any interruption you can run the command again to
            resume. When everything is copied, the command reads both clusters and compares them. With --follow, it keeps copying
            new messages until you press Ctrl+C.

            The exit code is 1 if the comparison finds differences.
            With --json: {"topics": [{"topic", "partition", "count", "missingCount", "repeatedCount", "differentCount", "hash",
            "firstFault"}], "copiedCount", "groups": [...]}.

            Examples:
              wiber mirror --from cluster.toml --to kafka://broker1:9092
              wiber mirror --from kafka://broker1:9092 --to cluster.toml --topic orders --topic prices
              wiber mirror --from cluster.toml --to client.properties --groups --follow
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
        foreach (Option option in (Option[])[from, to, topics, groups, follow, noCheck])
        {
            verb.Options.Add(option);
        }

        runner.Bind(verb, async context =>
        {
            MirrorSide source = await OpenAsync(context, context.Arguments.GetRequiredValue(from));
            MirrorSide target = await OpenAsync(context, context.Arguments.GetRequiredValue(to));
            using (source.Client)
            using (target.Client)
            {
                ClusterMirror mirror = await ClusterMirror.PrepareAsync(
                    source,
                    target,
                    context.Arguments.GetValue(topics)!,
                    text => context.Error.WriteLine($"wiber: {text}"),
                    context.CancellationToken);
                bool hasGroups = context.Arguments.GetValue(groups);
                bool isFollowing = context.Arguments.GetValue(follow);
                await CopyAsync(context, mirror, isFollowing, hasGroups);

                // Where one Ctrl+C ended the copying, the next one ends the rest.
                using var ending = CancellationTokenSource.CreateLinkedTokenSource(
                    isFollowing ? context.KafkaLost : context.CancellationToken);
                using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => ending.Cancel());
                IReadOnlyList<string> moved = hasGroups ? await mirror.CopyGroupsAsync(ending.Token) : [];
                IReadOnlyList<MirrorCheck> checks = [];
                if (!context.Arguments.GetValue(noCheck))
                {
                    context.Error.WriteLine("wiber: comparing");
                    checks = await mirror.CheckAsync(ending.Token);
                }

                Print(context, mirror, checks, moved);
                return checks.All(check => check.IsRight) ? ExitCode.Done : ExitCode.Failed;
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

    private static async Task<MirrorSide> OpenAsync(CommandContext context, string text)
    {
        if (!KafkaPlace.IsPlace(text))
        {
            return new MirrorSide(context.Connect(ClusterConfig.Load(ClusterConfig.Locate(text))), IsKafka: false);
        }

        return KafkaPlace.TryParse(text, out KafkaPlace? place, out string problem)
            ? new MirrorSide(await context.ConnectAsync(place), IsKafka: true)
            : throw new CommandException(ExitCode.Usage, problem);
    }

    /// <summary>Copies, tells how far it is, and lets groups follow. With --follow Ctrl+C ends it, and is no failure.</summary>
    private static async Task CopyAsync(CommandContext context, ClusterMirror mirror, bool isFollowing, bool hasGroups)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        Task copying = isFollowing ? mirror.FollowAsync(ending.Token) : mirror.CopyAsync(ending.Token);
        Task grouping = Task.CompletedTask;
        var progress = new MirrorProgress(mirror);
        long groupsAt = Environment.TickCount64;
        bool isTerminal = context.Streams.IsErrorTerminal;
        try
        {
            while (await Task.WhenAny(copying, Task.Delay(isTerminal ? TerminalPace : LogPace)) != copying)
            {
                string line = progress.Describe();
                context.Error.Write(isTerminal ? $"\r{line}\e[K" : $"wiber: {line}{Environment.NewLine}");
                if (hasGroups && grouping.IsCompleted && Environment.TickCount64 - groupsAt > GroupPace.TotalMilliseconds)
                {
                    await grouping;
                    grouping = mirror.CopyGroupsAsync(ending.Token);
                    groupsAt = Environment.TickCount64;
                }
            }

            context.Error.Write(isTerminal ? "\r\e[K" : "");
            await copying;
        }
        catch (OperationCanceledException) when (isFollowing && context.CancellationToken.IsCancellationRequested)
        {
            // That is how it ends.
        }
        finally
        {
            await ending.CancelAsync();
            await Task.WhenAll(copying, grouping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void Print(
        CommandContext context, ClusterMirror mirror, IReadOnlyList<MirrorCheck> checks, IReadOnlyList<string> groups)
    {
        long copied = mirror.Partitions.Sum(each => each.CopiedCount);
        if (context.IsJson)
        {
            context.Output.WriteLine(JsonLine.Of(new MirrorDocument { Topics = checks, CopiedCount = copied, Groups = groups }));
            return;
        }

        foreach (string line in MirrorText.Of(checks, context.Palette))
        {
            context.Output.WriteLine(line);
        }

        string groupsPart = groups.Count switch
        {
            0 => "",
            1 => "; offsets of 1 group copied",
            _ => $"; offsets of {groups.Count} groups copied",
        };
        context.Output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{copied:N0} messages copied{groupsPart}"));
    }
}

/// <summary>Says how far a mirror is, and how long it will take.</summary>
internal sealed class MirrorProgress(ClusterMirror mirror)
{
    private readonly long _start = Environment.TickCount64;

    public string Describe()
    {
        long copied = mirror.Partitions.Sum(each => each.CopiedCount);
        long left = mirror.Partitions.Sum(each => Math.Max(0, each.End - each.Next));
        double perSecond = copied * 1_000.0 / Math.Max(1, Environment.TickCount64 - _start);
        string time = left == 0 ? "nothing left"
            : perSecond < 1 ? string.Create(CultureInfo.InvariantCulture, $"{left:N0} left")
            : string.Create(CultureInfo.InvariantCulture, $"{left:N0} left, {Quantity.RoughTime((long)(left / perSecond * 1_000))}");
        return string.Create(CultureInfo.InvariantCulture, $"{copied:N0} messages copied, {perSecond:N0}/s, {time}");
    }
}
