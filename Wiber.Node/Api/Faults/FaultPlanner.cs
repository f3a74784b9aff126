using Wiber.Client.Faults;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>Validates a fault, fills in its defaults, and turns it into rules.</summary>
internal sealed class FaultPlanner(MessageBroker broker, IEnumerable<string> nodes)
{
    private const int AtMax = 1_000_000;
    private const long DurationMsMax = FaultRule.LifetimeUs / 1_000;
    private const long DelayMsMax = 60_000;

    /// <summary>The replicated count that a rule's position refers to.</summary>
    public static long Count(MessageBroker broker, FaultPoint? point, string topic, string? group) => point switch
    {
        FaultPoint.Message => broker.FindTopic(topic)?.Partitions.Sum(each => broker.FindBounds(topic, each.Partition)?.HighWatermark) ?? 0,
        FaultPoint.Commit =>
            broker.Groups.DescribeGroup(group!)?.Partitions.Where(each => each.Topic == topic).Sum(each => each.EndOffset - each.Lag) ?? 0,
        _ => 0,
    };

    /// <summary>Whether a fault waits for a point, instead of starting at once.</summary>
    public static bool HasPoint(Fault fault) =>
        fault is { At: not null } or { On: not null } or { Hold: true } or { Kind: FaultKind.Hold or FaultKind.LoseAck or FaultKind.Redeliver or FaultKind.Random };

    /// <exception cref="ProblemException">The fault is invalid.</exception>
    public FaultRule[] Plan(Fault fault)
    {
        RequireApplicable(fault);
        fault = ResolveNames(fault);
        IEnumerable<Fault> faults = fault.Kind == FaultKind.Random ? PlanRandom(fault) : [AddDefaults(fault)];
        return [.. faults.Select(each => new FaultRule(0, each, Count(broker, each.On, each.Topic!, each.Group) + (each.At ?? 0)))];
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new ProblemException(Problem.InvalidArgument(problem));
        }
    }

    private static FaultPoint DefaultPoint(Fault fault) =>
        fault.Kind == FaultKind.LoseAck || (fault.Group is null && fault.Kind != FaultKind.Redeliver) ? FaultPoint.Message : FaultPoint.Commit;

    private static Fault AddDefaults(Fault fault)
    {
        fault = fault with
        {
            Hold = fault.Hold || fault.Kind == FaultKind.Hold,
            DelayMs = fault.DelayMs ?? (fault.Kind == FaultKind.Delay ? 500 : null),
        };
        return HasPoint(fault)
            ? fault with { At = fault.At ?? 1, On = fault.On ?? DefaultPoint(fault), DurationMs = fault.DurationMs ?? (fault.IsLasting ? 1_000 : null) }
            : fault;
    }

    /// <summary>The gaps grow with the count, so that a test of any size meets a few faults, and still finishes.</summary>
    private static IEnumerable<Fault> PlanRandom(Fault fault)
    {
        var random = new Random(fault.Seed!.Value);
        FaultKind[] kinds =
        [
            FaultKind.LoseAck, FaultKind.Cut, FaultKind.Delay, FaultKind.DropLink,
            .. fault.Group is null ? [] : (FaultKind[])[FaultKind.Redeliver, FaultKind.Rebalance],
            .. fault.Hold ? (FaultKind[])[FaultKind.Hold] : [],
        ];
        for (int at = random.Next(1, 4); at <= AtMax; at += random.Next(1, at + 4))
        {
            FaultKind kind = kinds[random.Next(kinds.Length)];
            bool isAtCommit = random.Next(2) == 0;
            int durationMs = random.Next(100, 500);
            Fault planned = fault with { Kind = kind, At = at, Hold = kind == FaultKind.Hold };
            yield return planned with
            {
                On = isAtCommit || !planned.IsLasting ? DefaultPoint(planned) : FaultPoint.Message,
                DelayMs = kind == FaultKind.Delay ? durationMs / 4 : null,
                DurationMs = kind switch
                {
                    FaultKind.Cut or FaultKind.Delay => durationMs,

                    // Long enough for the default election timeout, and for a test's short publish timeout.
                    FaultKind.DropLink or FaultKind.LoseAck => durationMs + 600,
                    _ => null,
                },
            };
        }
    }

    private void RequireApplicable(Fault fault)
    {
        FaultKind kind = fault.Kind;
        Require(Enum.IsDefined(kind), $"the kind must be one of {string.Join(", ", Enum.GetNames<FaultKind>())}");
        Require(Enum.IsDefined(fault.On ?? default), $"the point must be one of {string.Join(", ", Enum.GetNames<FaultPoint>())}");
        Require(kind != FaultKind.LoseDisk, "LoseDisk needs the node's files; add it with the module, the CLI or the testing package");
        Require(fault.At is null or (>= 1 and <= AtMax), $"the number of the message must be 1 to {AtMax:N0}, not {fault.At}");
        Require(fault.DurationMs is null or (>= 1 and <= DurationMsMax), "the duration must be 1 ms to 10 minutes");
        Require(fault.DelayMs is null or (>= 1 and <= DelayMsMax), "the delay must be 1 ms to 1 minute");
        Require(
            fault.DurationMs is null || fault.IsLasting || kind == FaultKind.LoseAck,
            $"{kind} has no duration; only LoseAck, Cut, Delay, DropLink and FillDisk have one");
        Require(fault.DelayMs is null || kind == FaultKind.Delay, $"{kind} has no delay; only Delay has one");
        Require(fault.Node is null || kind is FaultKind.DropLink or FaultKind.FillDisk, $"{kind} has no node; omit it");
        Require(fault.To is null || (kind == FaultKind.DropLink && fault.To != fault.Node), "only DropLink has a receiver, which is another node");
        Require(fault.Seed.HasValue == (kind == FaultKind.Random), "Random needs a seed, and no other fault has one");
        Require(kind != FaultKind.Random || fault is { At: null, On: null }, "Random chooses its own points; omit the number and the point");
        Require(kind != FaultKind.LoseAck || fault.On is null or FaultPoint.Message, "LoseAck fires only at a message; omit the point");
        Require(kind != FaultKind.Redeliver || fault.On is null or FaultPoint.Commit, "Redeliver fires only at a commit; omit the point");
        foreach (string node in new[] { fault.Node, fault.To }.OfType<string>())
        {
            Choose("node", node, nodes, WiberErrorCodes.UnknownNode);
        }
    }

    private Fault ResolveNames(Fault fault)
    {
        bool needsGroup = fault.Kind is FaultKind.Redeliver or FaultKind.Rebalance || fault.On is FaultPoint.Delivery or FaultPoint.Commit;
        string[] topics = [.. broker.ListTopicNames().Order(StringComparer.Ordinal)];
        string? topic = fault.Topic is null ? null : Choose("topic", fault.Topic, topics, WiberErrorCodes.UnknownTopic);
        string? group = fault.Group;
        if (group is not null)
        {
            Choose("group", group, broker.Groups.ListNames(), WiberErrorCodes.UnknownGroup);
        }
        else if (needsGroup || fault.Kind == FaultKind.Random)
        {
            string[] readers = [.. broker.Groups.ListNames().Where(each => topic is null || TopicsOf(each).Contains(topic))];
            group = needsGroup || readers.Length > 0 ? Choose("group", null, readers, WiberErrorCodes.UnknownGroup) : null;
        }

        if (group is not null)
        {
            Require(topic is null || TopicsOf(group).Contains(topic), $"group \"{group}\" consumes only: {FaultNames.List(TopicsOf(group))}");
            topic ??= Choose("topic", null, TopicsOf(group), WiberErrorCodes.UnknownTopic);
        }

        return fault with { Group = group, Topic = topic ?? (HasPoint(fault) ? Choose("topic", null, topics, WiberErrorCodes.UnknownTopic) : null) };
    }

    private string[] TopicsOf(string group) => broker.Groups.DescribeGroup(group) is { } found
        ? [.. found.Members.SelectMany(member => member.Member.Topics).Union(found.Partitions.Select(each => each.Topic))]
        : [];

    /// <summary>Returns the name if it is valid, or without one, the only valid name.</summary>
    private static string Choose(string kind, string? name, IEnumerable<string> valid, string code)
    {
        if (name is null)
        {
            Require(valid.Any(), $"the fault needs a {kind}, but there is none; create it first");
            Require(valid.Count() == 1, $"specify the {kind}; the candidates are: {FaultNames.List(valid)}");
            return valid.Single();
        }

        return FaultNames.FindProblem(kind, name, valid) is { } problem
            ? throw new ProblemException(new Problem(StatusCodes.Status404NotFound, code, problem))
            : name;
    }
}
