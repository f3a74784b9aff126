using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Client.Consuming;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options with which commands join a consumer group or a queue.</summary>
internal sealed class ConsumerArguments
{
    private const long SessionMsMin = 1_000;
    private const long SessionMsDefault = 10_000;
    private const long SessionMsMax = 300_000;

    private readonly Option<string?> _queue = new("--queue")
    {
        Description = "Consume as a worker of this queue, which must exist on TOPIC. Any number of workers share the messages, "
            + "even of one partition.",
        HelpName = "QUEUE",
    };

    private readonly Option<string?> _member = new("--member")
    {
        Description = "The member name. A consumer that rejoins a group with the same name keeps its partitions. Default: a "
            + "generated name.",
        HelpName = "NAME",
    };

    private readonly Option<long?> _sessionTimeout = new("--session-timeout")
    {
        Description = "Reassign this member's work after this time without a heartbeat, 1s to 5m. Running jobs survive an "
            + "outage of at least half that time. Default: 10s.",
        HelpName = "TIME",
        CustomParser = result =>
        {
            long? ms = QuantityRule.Time("--session-timeout", SessionMsMax, "30s or 2m")(result);
            if (ms < SessionMsMin)
            {
                result.AddError($"--session-timeout must be at least 1s, not \"{result.Tokens[0].Value}\"");
            }

            return ms;
        },
    };

    public Option<string?> Group { get; } = new("--group", "-g")
    {
        Description = "Consume as a member of this group. Each partition is assigned to one member.",
        HelpName = "GROUP",
    };

    public IEnumerable<Option> All => [Group, _queue, .. OfSession];

    /// <summary>The options that do not select the group or queue.</summary>
    public IEnumerable<Option> OfSession => [_member, _sessionTimeout];

    /// <summary>Returns the name of the option that selects the group or queue, or null if neither is specified.</summary>
    public string? Validate(CommandResult result)
    {
        Option[] given = [.. ((Option[])[Group, _queue]).Where(option => result.GetResult(option) is not null)];
        if (given.Length > 1)
        {
            result.AddError("--group and --queue cannot be used together");
        }
        else if (given.Length == 0 && (result.GetResult(_member) ?? result.GetResult(_sessionTimeout)) is { } stray)
        {
            result.AddError($"{stray.Option.Name} requires --group or --queue");
        }

        return given.FirstOrDefault()?.Name;
    }

    /// <summary>Returns the name of the group or queue, or null if neither is specified.</summary>
    public string? FindName(ParseResult arguments) => arguments.GetValue(_queue) ?? arguments.GetValue(Group);

    public GroupConsumerOptions Read(CommandContext context, string topic) => new()
    {
        Topics = [topic],
        Queue = context.Arguments.GetValue(_queue) is not null,
        Member = context.Arguments.GetValue(_member),
        SessionTimeout = TimeSpan.FromMilliseconds(context.Arguments.GetValue(_sessionTimeout) ?? SessionMsDefault),
        OnNoPartitions = () => context.Error.WriteLine(
            $"wiber: this member is idle, because other members of group {FindName(context.Arguments)} own all partitions of "
            + $"{topic}; add partitions, or use a queue to share a partition between workers"),
        OnStall = reason => context.Error.WriteLine($"wiber: {reason ?? "the consumer has recovered"}"),
    };

    /// <summary>Describes a consumer that has joined.</summary>
    public static string Describe(GroupConsumer consumer, GroupConsumerOptions options) =>
        (options.Queue
            ? $"worker {WorkerName.Of(consumer.Member, $"{Environment.MachineName}/{Environment.ProcessId}")} of queue {consumer.Group}"
            : $"member {consumer.Member} of group {consumer.Group}")
        + (consumer.Warning is { } warning ? $"; {warning}" : "");
}
