using System.Management.Automation;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Wiber.Admin.Logs;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Logs;

/// <summary>Gets or follows the logs of nodes.</summary>
/// <remarks>
/// Nodes on this machine do not have to be running. The log of a node on another host is read over the API, which requires an
/// admin token if the cluster uses tokens. With -Wait, the cmdlet continues across log rotation and restarts, and returns the
/// lines of several nodes in the order they are written.
/// </remarks>
/// <example>
/// <code>Get-WiberLog n1 -Tail 20</code>
/// Gets the last 20 lines of a node's log.
/// </example>
/// <example>
/// <code>Get-WiberLog | Where-Object Text -like '*LEADER*' | Sort-Object Timestamp</code>
/// Shows the history of leader changes.
/// </example>
/// <example>
/// <code>Get-WiberLog -Tail 0 -Wait -Timeout 1 | Where-Object Level -in WRN, ERR, CRT</code>
/// Follows all logs for warnings and errors, until nothing has been written for one second.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberLog")]
[OutputType(typeof(WiberLogLine))]
public sealed class GetWiberLogCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    /// <summary>Specifies the number of lines to get from the end of each log. Default: 50.</summary>
    [Parameter]
    [Alias("Last")]
    [ValidateRange(0, long.MaxValue)]
    public long Tail { get; set; } = 50;

    /// <summary>Returns JSON log lines unchanged in Line and Text, instead of formatting them as text.</summary>
    [Parameter]
    public SwitchParameter Raw { get; set; }

    /// <summary>Waits for new lines and returns them as they are written.</summary>
    [Parameter]
    [Alias("Follow")]
    public SwitchParameter Wait { get; set; }

    /// <summary>
    /// With -Wait, stops when no line has been written for this long. Specify seconds, or a duration such as 500ms or 2m.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        IReadOnlyList<NodeConfig> nodes = ClusterConnection.FindNodes(Await(connection.DiscoverAsync), new NamePattern(Id));
        if (Wait)
        {
            foreach (WiberLogLine line in Enumerate(token => IdleEnd.ReadAsync(
                ending =>
                    LogLines.FollowAsync(nodes, node => new NodeLog(node, () => connection.Client, Raw), Tail, Warn, ending),
                (TimeSpan?)Timeout,
                null,
                token)))
            {
                WriteObject(line);
            }

            return;
        }

        foreach (NodeConfig node in nodes)
        {
            GuardNode(node, () => ShowTail(node, connection.Client));
        }
    }

    private void ShowTail(NodeConfig node, WiberClient client)
    {
        try
        {
            foreach (string line in Enumerate(token => new NodeLog(node, () => client, Raw).ReadTailAsync(Tail, token)))
            {
                WriteObject(WiberLogLine.Read(node.Id, line));
            }
        }
        catch (FileNotFoundException error)
        {
            throw new CommandException(
                new Failure("NoLog", ErrorCategory.ObjectNotFound, $"Run Start-WiberNode {node.Id} to start the node."),
                error.Message,
                node.Id,
                error);
        }
    }
}

/// <summary>Follows the logs of several nodes.</summary>
internal static class LogLines
{
    private const int WaitingMax = 1_000;

    /// <summary>The last lines of each node and then those that come, as they come, without end.</summary>
    public static async IAsyncEnumerable<WiberLogLine> FollowAsync(
        IReadOnlyList<NodeConfig> nodes,
        Func<NodeConfig, NodeLog> open,
        long lineCount,
        Action<string> warn,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Channel<WiberLogLine> lines = Channel.CreateBounded<WiberLogLine>(WaitingMax);
        Task ReportAsync(string text)
        {
            warn(text);
            return Task.CompletedTask;
        }

        Task reading = Task.WhenAll(nodes.Select(node => CopyAsync(
            node, open(node).FollowAsync(lineCount, ReportAsync, stop.Token), lines.Writer, stop.Token)));
        try
        {
            await foreach (WiberLogLine line in lines.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return line;
            }
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(false);
        }
    }

    private static async Task CopyAsync(
        NodeConfig node, IAsyncEnumerable<string> log, ChannelWriter<WiberLogLine> lines, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (string line in log.ConfigureAwait(false))
            {
                await lines.WriteAsync(WiberLogLine.Read(node.Id, line), cancellationToken).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // Nobody reads any more.
        }
        catch (Exception error)
        {
            // Whoever reads is told, whatever it is.
            lines.TryComplete(error);
        }
    }
}

/// <summary>A line of a node's log.</summary>
public sealed class WiberLogLine
{
    private WiberLogLine(string node, string line)
    {
        Node = node;
        Line = line;
    }

    /// <summary>The node.</summary>
    public string Node { get; }

    /// <summary>When it was written; null for a line that goes on with the one before it.</summary>
    public DateTimeOffset? Timestamp { get; private init; }

    /// <summary>How serious it is: DBG, INF, WRN, ERR or CRT; null for a line that goes on with the one before it.</summary>
    public string? Level { get; private init; }

    /// <summary>What it says.</summary>
    public string Text { get; private init; } = "";

    /// <summary>The whole line as it stands in the file.</summary>
    public string Line { get; }

    /// <summary>The whole line as it stands in the file.</summary>
    public override string ToString() => Line;

    /// <summary>Reads a line such as <c>2026-01-31T12:00:00.123456Z INF n1: text</c>.</summary>
    internal static WiberLogLine Read(string node, string line)
    {
        string[] parts = line.Split(' ', 3);
        bool isEntry = parts is [_, { Length: 3 }, _] & InstantText.TryParse(parts[0], out DateTimeOffset time);
        if (!isEntry)
        {
            return new WiberLogLine(node, line) { Text = line };
        }

        string prefix = $"{node}: ";
        return new WiberLogLine(node, line)
        {
            Timestamp = time,
            Level = parts[1],
            Text = parts[2].StartsWith(prefix, StringComparison.Ordinal) ? parts[2][prefix.Length..] : parts[2],
        };
    }
}
