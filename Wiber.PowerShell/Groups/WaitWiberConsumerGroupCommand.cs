using System.Diagnostics;
using System.Management.Automation;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Groups;

/// <summary>Waits until a consumer group or queue has finished all its messages.</summary>
/// <remarks>
/// A message is finished when it is committed or dead-lettered. Running and retrying jobs are unfinished. A delayed message counts only
/// after its delivery. The cmdlet shows its progress, continues through node failures, and waits for a group that does not exist yet. If
/// the timeout expires, the error reports what is left. The token must be able to read the group's topics, so the monitor role is not
/// enough. If the token is limited to some of the topics, the cmdlet waits only for those.
/// </remarks>
/// <example>
/// <code>
/// New-WiberQueue labeling -Topic orders -RunExisting
/// Register-WiberHandler labeling { $_.Payload } | Wait-WiberConsumerGroup -Timeout 2m
/// Unregister-WiberHandler labeling
/// </code>
/// Runs a handler until its queue is empty.
/// </example>
/// <example>
/// <code>
/// Receive-WiberMessage orders -Queue labeling | ForEach-Object { Write-Host $_.Payload }
/// (Wait-WiberConsumerGroup labeling -PassThru).Dead
/// </code>
/// Processes jobs, waits for the other workers of the queue, and returns the number of dead letters.
/// </example>
[Cmdlet(VerbsLifecycle.Wait, "WiberConsumerGroup")]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Wait-WiberQueue")]
public sealed class WaitWiberConsumerGroupCommand : ClusterCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Specifies the names of the groups or queues.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Queue")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Group { get; set; } = [];

    /// <summary>
    /// Specifies how long to wait for each group, in seconds or as a duration such as 500ms or 2m. The last check always completes, which
    /// takes up to -RequestTimeout if the cluster is down.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Returns the finished group.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (string name in Group)
        {
            HandlerList.Watch(name);
            Guard(name, () =>
            {
                GroupDescription group = Await(token => WaitAsync(connection, name, token));
                if (PassThru)
                {
                    WriteObject(new WiberConsumerGroup(group, connection.ConfigOrAddresses).ToOutput(this));
                }
            });
        }
    }

    private static string DescribeLag(GroupDescription group) => group.Kind == "kafka"
        ? $"its lag is {group.Lag}"
        : $"{group.Lag} {(group.Jobs is null ? "message" : "job")}{(group.Lag == 1 ? " is" : "s are")} unfinished"
            + (group.Jobs is { } jobs ? $" ({jobs.Running} running, {jobs.Retrying} retrying)" : "");

    /// <summary>
    /// Checks a group without lag against its topics. A description omits a topic in which the group has neither an
    /// assignment nor an offset.
    /// </summary>
    /// <returns>What the group has left, or null.</returns>
    private static async Task<string?> FindUnreadAsync(ClusterConnection connection, GroupDescription group, CancellationToken token)
    {
        WiberClient client = connection.Client;
        string[] topics = [.. group.Members.SelectMany(each => each.Topics).Union(group.Partitions.Select(each => each.Topic))];
        foreach (string topic in topics)
        {
            var position = new TopicPosition();
            foreach (GroupPartition partition in group.Partitions.Where(each => each.Topic == topic))
            {
                position[partition.Partition] = partition.EndOffset;
            }

            try
            {
                FetchAnswer end = await client.FetchAsync(topic, FetchStart.Latest, 1, cancellationToken: token).ConfigureAwait(false);
                if (!position.HasReached(end.GetPosition()))
                {
                    return $"topic {topic} has unread messages";
                }
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                // Nothing has been published yet.
            }
        }

        return topics.Length == 0 ? "it has no committed offsets" : null;
    }

    private async Task<GroupDescription> WaitAsync(ClusterConnection connection, string name, CancellationToken token)
    {
        long start = Stopwatch.GetTimestamp();
        long highestLag = 0;
        int percent = -1;
        string kind = Display.NounOf(this);
        while (true)
        {
            string? left;
            try
            {
                GroupDescription group = await connection.Client.GetGroupAsync(name, token).ConfigureAwait(false);
                left = group.Lag > 0 ? DescribeLag(group) : await FindUnreadAsync(connection, group, token).ConfigureAwait(false);
                if (left is null)
                {
                    return group;
                }

                (kind, string members) = group.Jobs is null ? ("group", "members") : ("queue", "workers");
                left += group.Paused ? $", and the {kind} is paused"
                    : group.Members.Count == 0 ? $", and the {kind} has no {members}" : "";
                highestLag = Math.Max(highestLag, group.Lag);
                percent = group.Lag == 0 ? -1 : (int)(100 * (highestLag - group.Lag) / highestLag);
            }
            catch (WiberApiException error) when (error.Status >= 500
                || error.Code is WiberErrorCodes.UnknownGroup or WiberErrorCodes.Unreachable or WiberErrorCodes.NoLeader)
            {
                left = error.LocalMessage;
            }

            Progress($"Waiting for {kind} {name}", left, percent);
            if (Stopwatch.GetElapsedTime(start) >= (TimeSpan)Timeout)
            {
                throw new CommandException(
                    new Failure("Timeout", ErrorCategory.OperationTimeout, "Check the consumers, or increase -Timeout."),
                    $"{kind} {name} did not finish within {((TimeSpan)Timeout).TotalSeconds:0.###} s: {left}");
            }

            await Task.Delay(PollInterval, token).ConfigureAwait(false);
        }
    }
}
