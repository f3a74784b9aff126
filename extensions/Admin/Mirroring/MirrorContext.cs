namespace Wiber.Admin.Mirroring;

/// <summary>Specifies what a <see cref="ClusterMirror"/> copies.</summary>
internal sealed record MirrorOptions
{
    /// <summary>Gets the topics to mirror, or an empty list for all.</summary>
    public IReadOnlyList<string> Topics { get; init; } = [];

    /// <summary>Gets a value indicating whether <see cref="ClusterMirror.FollowAsync"/> also copies group offsets.</summary>
    public bool FollowGroups { get; init; }

    /// <summary>
    /// Gets a value indicating whether to copy a partition from its beginning if its earlier copies came from another cluster,
    /// or from a history that a restore has lost. Otherwise, the mirror fails with <c>unknown_position</c>.
    /// </summary>
    public bool AcceptNewSource { get; init; }

    /// <summary>Gets a callback that receives warnings and messages about delays, on any thread, or null.</summary>
    public Action<string>? Report { get; init; }
}

/// <summary>What all parts of a mirror share.</summary>
internal sealed class MirrorContext
{
    private const int WarningsMax = 10_000;

    private readonly HashSet<string> _warnings = new(StringComparer.Ordinal);

    public MirrorContext(MirroredCluster source, MirroredCluster target, MirrorOptions options)
    {
        (Source, Target, Options) = (source, target, options);
        Calls = CallsOf("the mirror");
    }

    public MirroredCluster Source { get; }

    public MirroredCluster Target { get; }

    public MirrorOptions Options { get; }

    public PatientCalls Calls { get; }

    public IReadOnlyList<string> Warnings
    {
        get
        {
            lock (_warnings)
            {
                return [.. _warnings.Order(StringComparer.Ordinal)];
            }
        }
    }

    /// <exception cref="WiberApiException">A cluster does not respond, or the source lacks a topic of the options.</exception>
    public static async Task<MirrorContext> ConnectAsync(
        MirrorSide source, MirrorSide target, MirrorOptions options, CancellationToken cancellationToken)
    {
        if (options.Topics.Contains(CheckpointLog.Topic))
        {
            throw new WiberApiException(
                WiberErrorCodes.InvalidTopic, null, $"topic \"{CheckpointLog.Topic}\" holds checkpoints and cannot be mirrored");
        }

        if (source is { IsKafka: false } && target is { IsKafka: false, Client.HasInheritedToken: true })
        {
            throw new WiberApiException(
                "invalid_argument",
                null,
                "cannot mirror: the token in WIBER_TOKEN or WIBER_TOKEN_FILE would be sent to the target too. Specify the target's token "
                + "with --to-token-file (-ToToken), or unset the variable and use --token-file (-Token) or login.token for the source");
        }

        MirroredCluster[] sides = await Task.WhenAll(
            MirroredCluster.ConnectAsync(source, cancellationToken),
            MirroredCluster.ConnectAsync(target, cancellationToken)).ConfigureAwait(false);
        foreach (string topic in options.Topics)
        {
            _ = await sides[0].IdentifyAsync(topic, cancellationToken).ConfigureAwait(false) ?? throw new WiberApiException(
                WiberErrorCodes.UnknownTopic, null, $"cannot mirror: the source cluster has no topic \"{topic}\"");
        }

        return new MirrorContext(sides[0], sides[1], options);
    }

    /// <summary>Runs an action for each item, eight at a time. The first failure cancels the others.</summary>
    public static Task ForEachAsync<T>(
        IEnumerable<T> items,
        Func<T, CancellationToken, Task> action,
        CancellationToken cancellationToken,
        int parallelism = 8) =>
        Parallel.ForEachAsync(
            items,
            new ParallelOptions { MaxDegreeOfParallelism = Math.Max(1, parallelism), CancellationToken = cancellationToken },
            async (item, token) => await action(item, token).ConfigureAwait(false));

    public PatientCalls CallsOf(string who) => new(who, Report);

    /// <summary>Lists the source topics to mirror. Delayed messages are copied from their topics, after delivery.</summary>
    public async Task<TopicDescription[]> ListTopicsAsync(CancellationToken cancellationToken) =>
    [
        .. (await Source.Client.GetTopicsAsync(cancellationToken).ConfigureAwait(false)).Where(each => Options.Topics.Count == 0
            ? each.Topic is not (PlannedDelivery.WaitingTopic or CheckpointLog.Topic)
            : Options.Topics.Contains(each.Topic)),
    ];

    public void Report(string text) => Options.Report?.Invoke(text);

    /// <summary>Reports something that the target will lack, once.</summary>
    public void Warn(string text)
    {
        lock (_warnings)
        {
            if (_warnings.Count == WarningsMax || !_warnings.Add(text))
            {
                return;
            }
        }

        Report(text);
    }
}

/// <summary>The error codes by which a mirror stops, or reloads its state.</summary>
internal static class MirrorErrors
{
    public const string Fenced = "producer_fenced";
    public const string Replaced = "mirror_replaced";
    public const string TopicChanged = "topic_changed";

    /// <summary>Whether an error shows that the mirror's state is outdated.</summary>
    public static bool IsOfState(WiberApiException error) =>
        error.Code is Fenced or TopicChanged or WiberErrorCodes.UnknownTopic or "unknown_partition" or "offset_out_of_range";

    public static WiberApiException Changed(string topic) =>
        new(TopicChanged, null, $"topic \"{topic}\" was deleted, recreated or restored while it was being mirrored");
}
