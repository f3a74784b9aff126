using System.Diagnostics;
using System.Globalization;
using Wiber.Admin.Logs;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Faults;
using Wiber.Protocol.Faults;

namespace Wiber.Admin.Faults;

/// <summary>Runs a <see cref="DeliveryCheck"/>: waits for the group, collects the facts, and writes the timeline of a failure.</summary>
/// <remarks>
/// The steps are separate, because PowerShell must run the check's script blocks on its own thread: only <see cref="Compare"/> calls them.
/// </remarks>
internal sealed class DeliveryAssertion(FaultControl faults, DeliveryCheck check, TimeSpan timeout)
{
    private const int MessagesMax = 1_000_000;
    private const int LogLines = 2_000;

    private readonly List<Message> _messages = [];
    private readonly List<string> _obstacles = [];
    private FaultRecord _record = FaultRecord.Empty;

    private WiberClient Client => faults.Client;

    public async Task<DeliveryVerdict> RunAsync(CancellationToken cancellationToken)
    {
        await CollectAsync(cancellationToken).ConfigureAwait(false);
        return await ConcludeAsync(Compare(), Environment.CurrentDirectory, cancellationToken).ConfigureAwait(false);
    }

    /// <exception cref="WiberApiException">The topic or group does not exist, or the cluster is unavailable.</exception>
    public async Task CollectAsync(CancellationToken cancellationToken)
    {
        await RequireNamesAsync(cancellationToken).ConfigureAwait(false);
        await WaitAsync(cancellationToken).ConfigureAwait(false);
        _record = await faults.ReadAsync(withEvents: true, cancellationToken).ConfigureAwait(false);
        FetchStart start = _record.Since is { } since ? FetchStart.Since(since) : FetchStart.Earliest;
        var reader = new TopicReader(new ClusterSource(Client, check.Topic) { IncludesSentBack = true }, _ => { });
        await foreach (Message message in reader.ReadAsync(start, cancellationToken).ConfigureAwait(false))
        {
            _messages.Add(message);
            if (_messages.Count > MessagesMax)
            {
                throw new WiberApiException(
                    "too_large", 413, $"a check compares at most {MessagesMax:N0} messages; clear the faults before the test begins");
            }
        }
    }

    /// <summary>Fails the check. The function that reads the results may call it.</summary>
    public void AddObstacle(string text) => _obstacles.Add(text);

    public DeliveryComparison Compare() => new(check, _messages, _record, _obstacles);

    /// <summary>Returns the verdict, and writes the timeline if the check has failed.</summary>
    public async Task<DeliveryVerdict> ConcludeAsync(DeliveryComparison comparison, string folder, CancellationToken cancellationToken)
    {
        if (comparison.Verdict.Passed)
        {
            return comparison.Verdict;
        }

        var logs = new Dictionary<string, List<string>>();
        var elections = new List<RaftEvent>();
        foreach (NodeConfig node in faults.Config.Nodes)
        {
            List<string> lines = logs[node.Id] = [];
            try
            {
                lines.AddRange(await new NodeLog(node, () => Client).ReadTailAsync(LogLines, cancellationToken)
                    .ToListAsync(cancellationToken).ConfigureAwait(false));
                elections.AddRange((await Client.GetRaftEventsAsync(node.ClientUri, 0, cancellationToken).ConfigureAwait(false)).Events);
            }
            catch (Exception error) when (error is WiberApiException or IOException)
            {
                lines.Add(error.Message);
            }
        }

        string name = string.Create(CultureInfo.InvariantCulture, $"{check.Topic}-{DateTime.Now:yyyyMMdd-HHmmss-fff}.html");
        string path = Path.GetFullPath(check.Timeline ?? Path.Combine("TestResults", name), folder);
        path = Directory.Exists(path) ? Path.Combine(path, name) : path;
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllTextAsync(path, TimelinePage.Write(check, comparison, elections, logs), cancellationToken).ConfigureAwait(false);
            return comparison.Verdict with { Timeline = path };
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"{comparison.Verdict}\nThe timeline could not be written: {error.Message}", error);
        }
    }

    private async Task RequireNamesAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<TopicDescription> topics = await Client.GetTopicsAsync(cancellationToken).ConfigureAwait(false);
        if (FaultNames.FindProblem("topic", check.Topic, topics.Select(each => each.Topic)) is { } unknownTopic)
        {
            throw new WiberApiException(WiberErrorCodes.UnknownTopic, 404, unknownTopic);
        }

        IReadOnlyList<GroupSummary> groups = await Client.GetGroupsAsync(cancellationToken).ConfigureAwait(false);
        if (check.Group is { } group && FaultNames.FindProblem("group", group, groups.Select(each => each.Group)) is { } unknownGroup)
        {
            throw new WiberApiException(WiberErrorCodes.UnknownGroup, 404, unknownGroup);
        }
    }

    /// <summary>Waits until no fault is in progress and the group has no lag. The timeout measures time without progress.</summary>
    private async Task WaitAsync(CancellationToken cancellationToken)
    {
        long progress = Stopwatch.GetTimestamp();
        for (long lowestLag = long.MaxValue; ;)
        {
            // The lag is read first, because the commit that ends it can fire a fault.
            long lag = await MeasureLagAsync(cancellationToken).ConfigureAwait(false);
            FaultRule[] rules = (await faults.ReadAsync(withEvents: false, cancellationToken).ConfigureAwait(false)).Rules;
            FaultRule[] active = [.. rules.Where(rule => rule.IsHeld(FaultControl.NowUs) || rule.IsInEffect(FaultControl.NowUs))];
            if (lag == 0 && active.Length == 0)
            {
                return;
            }

            foreach (FaultRule endless in active.Where(rule => rule.Fault is { DurationMs: null, Hold: false }))
            {
                await faults.ReleaseAsync(endless, error: null, cancellationToken).ConfigureAwait(false);
            }

            if (lag < lowestLag || active.Any(rule => rule.Fault.DurationMs is not null && rule.IsInEffect(FaultControl.NowUs)))
            {
                (lowestLag, progress) = (Math.Min(lag, lowestLag), Stopwatch.GetTimestamp());
            }
            else if (Stopwatch.GetElapsedTime(progress) >= timeout)
            {
                string waited = string.Create(CultureInfo.InvariantCulture, $"after {timeout.TotalSeconds:0.#} s without progress");
                _obstacles.Add(active.Length > 0
                    ? $"{active[0].Fault} is still held {waited}: its code has not returned."
                    : $"Group {check.Group} still has {lag} uncommitted messages {waited}. Check that its consumer runs, and commits.");
                return;
            }

            await Task.Delay(FaultControl.PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<long> MeasureLagAsync(CancellationToken cancellationToken)
    {
        if (check.Group is null)
        {
            return 0;
        }

        TopicDescription topic = await Client.GetTopicAsync(check.Topic, cancellationToken).ConfigureAwait(false);
        try
        {
            GroupDescription group = await Client.GetGroupAsync(check.Group, cancellationToken).ConfigureAwait(false);
            GroupPartition[] partitions = [.. group.Partitions.Where(each => each.Topic == check.Topic)];
            return partitions.Length > 0 ? partitions.Sum(each => each.Lag) : topic.MessageCount;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            // A group without a commit disappears with its last member.
            return topic.MessageCount;
        }
    }
}
