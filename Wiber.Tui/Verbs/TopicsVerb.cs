using System.CommandLine;
using Wiber.Admin.Queues;
using Wiber.Client;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber topics</c>: lists, makes, describes, alters and deletes topics.</summary>
internal static class TopicsVerb
{
    private const string ResultNote = """
        With --json: {"topic", "partitions": [{"partition", "firstOffset", "endOffset", "messageCount"}], "messageCount",
        "retentionMs", "retentionBytes", "retentionMessages", "messageBytesMax", "acks"}. With --kafka, messageCount is -1.
        """;

    public static Verb Create(CommandRunner runner)
    {
        var verbs = new NamedVerbs<TopicDescription>(runner, "topic", JsonLine.Of, TopicText.Of);
        return verbs.CreateList(
            "topics",
            "List, create, alter and delete topics.",
            """
            Without a subcommand, lists the topics. A topic is created automatically by its first message, unless [topics]
            auto_create is disabled in cluster.toml. With --json: {"topics": [...]}, each as in wiber topics describe.

            Examples:
              wiber topics
              wiber topics create orders --partitions 6 --retention-age 7d
              wiber topics describe orders
              wiber topics --json | jq -r '.topics[].topic'
            """,
            async (client, context, foldsQueues) =>
            {
                IReadOnlyList<TopicDescription> topics = await client.GetTopicsAsync(context.CancellationToken);
                OwnTopics own = foldsQueues ? await OwnTopics.ReadAsync(client, context.CancellationToken) : new([]);
                TopicDescription[] shown = [.. topics.Where(topic => own.FindQueue(topic.Topic) is null)];
                return (
                    context.IsJson ? [JsonLine.Of(new TopicList { Topics = shown })] : TopicsText.Of(shown, context.Palette),
                    topics.Count - shown.Length);
            },
            CreateCreate(runner, verbs),
            verbs.CreateDescribe(
                "Show a topic's settings and partitions.",
                $"""
                {ResultNote}

                Examples:
                  wiber topics describe orders
                """,
                (client, topic, cancellationToken) => client.GetTopicAsync(topic, cancellationToken)),
            CreateAlter(runner, verbs),
            verbs.CreateDelete(
                "Delete a topic and all its messages.",
                """
                Asks for confirmation unless you specify --yes. Consumer groups lose their offsets for the topic, and a queue
                on it ends. A warning names each queue that is affected.

                Examples:
                  wiber topics delete orders
                  wiber topics delete orders --yes
                """,
                topic => $"Delete topic {topic} and all its messages?",
                (client, topic, cancellationToken) => client.DeleteTopicAsync(topic, cancellationToken),
                async (client, topic, cancellationToken) =>
                    TopicLoss.Describe(await QueueLoss.FindQueuesAsync(client, cancellationToken), topic)));
    }

    private static Verb CreateCreate(CommandRunner runner, NamedVerbs<TopicDescription> verbs)
    {
        var verb = new Verb("create", "Create a topic.", $"""
            Succeeds if the topic already exists with the same settings, and fails if its settings differ.
            {ResultNote}

            Examples:
              wiber topics create chat
              wiber topics create orders --partitions 6 --retention-age 7d
              wiber topics create metrics --retention-messages 100000 --acks leader
              wiber topics create customers --compact
            """);
        Argument<string> topic = verbs.AddName(verb);
        TopicSettingOptions options = AddSettings(verb);
        runner.Bind(verb, async context =>
        {
            var wanted = new NewTopic(options.Read(context.Arguments)) { Topic = context.Arguments.GetRequiredValue(topic) };
            using WiberClient client = await context.ConnectAsync();
            verbs.Print(context, await client.CreateTopicAsync(wanted, context.CancellationToken));
            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateAlter(CommandRunner runner, NamedVerbs<TopicDescription> verbs)
    {
        var verb = new Verb("alter", "Change a topic's settings.", $"""
            Settings that you do not specify are unchanged. Partitions can be added but not removed. Existing messages are not
            moved, so messages with the same key can then be in two partitions.
            {ResultNote}

            Examples:
              wiber topics alter orders --retention-age 30d
              wiber topics alter orders --partitions 12
            """);
        Argument<string> topic = verbs.AddName(verb);
        TopicSettingOptions options = AddSettings(verb);
        runner.Bind(verb, async context =>
        {
            TopicSettings changes = options.Read(context.Arguments);
            if (changes == new TopicSettings())
            {
                throw new CommandException(ExitCode.Usage, "no setting to change was specified; see wiber topics alter --help");
            }

            using WiberClient client = await context.ConnectAsync();
            verbs.Print(
                context,
                await client.AlterTopicAsync(context.Arguments.GetRequiredValue(topic), changes, context.CancellationToken));
            return ExitCode.Done;
        });
        return verb;
    }

    private static TopicSettingOptions AddSettings(Verb verb)
    {
        var options = new TopicSettingOptions();
        options.AddTo(verb);
        return options;
    }
}
