using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Client.Consuming;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options with which <c>wiber run</c> and <c>wiber receive</c> join a consumer group or a queue.</summary>
internal sealed class ConsumerArguments
{
    private readonly Option<string?> _group = new("--group", "-g")
    {
        Description = "Consume as a member of this group. Each partition is assigned to one member.",
        HelpName = "GROUP",
    };

    private readonly Option<string?> _queue = new("--queue")
    {
        Description = "Consume as a worker of this queue. Any number of workers share the messages, even of one partition.",
        HelpName = "QUEUE",
    };

    private readonly Option<string?> _member = new("--member")
    {
        Description = "The member name. A consumer that rejoins a group with the same name keeps its partitions. Default: a "
            + "generated name.",
        HelpName = "NAME",
    };

    public IEnumerable<Option> All => [_group, _queue, _member];

    /// <summary>Returns the name of the option that selects the group or queue, or null if neither is specified.</summary>
    public string? Validate(CommandResult result, bool isRequired)
    {
        Option[] given = [.. ((Option[])[_group, _queue]).Where(option => result.GetResult(option) is not null)];
        if (given.Length > 1 || (given.Length == 0 && isRequired))
        {
            result.AddError("specify exactly one of --group and --queue");
        }
        else if (given.Length == 0 && result.GetResult(_member) is not null)
        {
            result.AddError("--member requires --group or --queue");
        }

        return given.FirstOrDefault()?.Name;
    }

    /// <summary>Returns the name of the group or queue, or null if neither is specified.</summary>
    public string? FindName(ParseResult arguments) => arguments.GetValue(_queue) ?? arguments.GetValue(_group);

    public GroupConsumerOptions Read(CommandContext context, string topic) => new()
    {
        Topics = [topic],
        Queue = context.Arguments.GetValue(_queue) is not null,
        Member = context.Arguments.GetValue(_member),
        OnNoPartitions = () => context.Error.WriteLine(
            $"wiber: this member is idle, because other members of group {FindName(context.Arguments)} own all partitions of "
            + $"{topic}; add partitions, or use --queue instead of --group to share a partition between workers"),
        OnStall = reason => context.Error.WriteLine($"wiber: {reason ?? "the consumer has recovered"}"),
    };

    /// <summary>Describes a consumer that has joined.</summary>
    public static string Describe(GroupConsumer consumer, GroupConsumerOptions options) =>
        $"member {consumer.Member} of {(options.Queue ? "queue" : "group")} {consumer.Group}";
}
