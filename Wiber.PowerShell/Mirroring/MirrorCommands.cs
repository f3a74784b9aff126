using System.Management.Automation;
using System.Security;
using Wiber.Admin.Mirroring;
using Wiber.Client.Mirroring;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Mirroring;

/// <summary>A cmdlet with a source, which is the cluster of -Config, and a target.</summary>
public abstract class MirrorCommand : ClusterCommand
{
    /// <summary>
    /// Specifies the target: a cluster.toml file, node addresses, kafka://BROKER:PORT or a librdkafka properties file. The source
    /// is the cluster of -Config, which accepts the same.
    /// </summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    [NoScriptBlock]
    public string To { get; set; } = "";

    /// <summary>
    /// Specifies the API token for the target. Default: the login.token next to its cluster.toml. The target receives the token of
    /// -Token or $env:WIBER_TOKEN only if the source is a Kafka cluster.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public SecureString? ToToken { get; set; }

    /// <summary>Specifies the topics. Default: all topics.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(TopicCompleter))]
    public string[] Topic { get; set; } = [];

    /// <summary>Skips reading all messages from both clusters to compare them.</summary>
    [Parameter]
    public SwitchParameter NoCheck { get; set; }

    internal static MirrorSide SideOf(ClusterConnection connection) => new(connection.Client, connection.Kafka is not null);

    internal ClusterConnection ConnectTarget() => ClusterConnection.Open(
        Session.Resolve(To, ResolvePath), ClientOptions with { Token = Reveal(ToToken ?? (Target.Kafka is null ? null : Token)) });
}

/// <summary>Copies topics to another Wiber or Apache Kafka cluster while both are in use.</summary>
/// <remarks>
/// Topics that are missing on the target are created. Partitions, settings, keys, headers and timestamps are preserved, and a
/// warning names whatever is not. The checkpoint is stored on the target, so after any interruption you can run the cmdlet again
/// to resume. At the end, it compares both clusters and returns the result of each partition. A difference causes an error.
/// </remarks>
/// <example>
/// <code>Sync-WiberMirror target.toml -Topic orders -Groups</code>
/// Copies one topic and the offsets of its consumer groups.
/// </example>
/// <example>
/// <code>Sync-WiberMirror -To target.toml -Topic chat, orders | Where-Object IsIdentical -EQ $false</code>
/// Copies two topics, and lists the partitions that differ.
/// </example>
[Cmdlet(VerbsData.Sync, "WiberMirror", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(MirrorCheck))]
public sealed class SyncWiberMirrorCommand : MirrorCommand
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Also copies the offsets of consumer groups, so that they can resume on the target.</summary>
    [Parameter]
    public SwitchParameter Groups { get; set; }

    /// <summary>Keeps copying new messages, topics and partitions until the pipeline is stopped, and compares nothing.</summary>
    [Parameter]
    public SwitchParameter Follow { get; set; }

    /// <summary>
    /// Copies a topic from its beginning if its earlier copies came from another cluster, or from before a restore.
    /// </summary>
    [Parameter]
    public SwitchParameter AcceptNewSource { get; set; }

    internal override void ProcessInput()
    {
        if (Follow && Topic.Length > 0 && Piped?.IsArgument(nameof(Topic)) == false)
        {
            throw CommandException.InvalidArgument(
                "-Follow would never get past the first piped topic; list the topics in -Topic", "Or omit -Follow.", Topic[0]);
        }

        ClusterConnection source = Connect();
        using ClusterConnection target = ConnectTarget();
        if (!ShouldProcess($"cluster of {target.ConfigOrAddresses}", $"Copy topics from {source.ConfigOrAddresses}"))
        {
            return;
        }

        var options =
            new MirrorOptions { Topics = Topic, FollowGroups = Groups, AcceptNewSource = AcceptNewSource, Report = Warn };
        ClusterMirror mirror = Await(token => ClusterMirror.OpenAsync(SideOf(source), SideOf(target), options, token));
        Await(token => CopyAsync(mirror, token));
        if (Groups)
        {
            Await(mirror.CopyGroupsAsync);
        }

        IReadOnlyList<MirrorCheck> checks = NoCheck ? [] : Await(mirror.CheckAsync);
        WriteObject(checks, enumerateCollection: true);
        foreach (MirrorCheck check in checks.Where(each => !each.IsRight))
        {
            Fail(check.Topic, $"{check.Topic}[{check.Partition}] differs on the target: {check.Describe()}");
        }

        foreach (MirroredPartition partition in mirror.Partitions.Where(each => each.ExpiredCount > 0))
        {
            Fail(partition.Topic, $"messages of {partition.Topic}[{partition.Partition}] expired before they were copied");
        }
    }

    private void Fail(string topic, string detail) =>
        Guard(topic, () => throw new WiberApiException("mirror_differs", null, detail));

    private async Task CopyAsync(ClusterMirror mirror, CancellationToken cancellationToken)
    {
        var progress = new MirrorProgress(mirror);
        Task copying = Follow ? mirror.FollowAsync(cancellationToken) : mirror.CopyAsync(cancellationToken);
        while (await Task.WhenAny(copying, Task.Delay(ProgressInterval, CancellationToken.None)) != copying)
        {
            Progress("Mirroring topics", progress.Describe());
        }

        await copying;
    }
}

/// <summary>Determines whether the source of a mirror can be switched off.</summary>
/// <remarks>
/// The cmdlet changes nothing. The source is ready if it receives no messages and has no consumers or pending delayed messages,
/// and if all its messages and group offsets are on the target. The target's replication, retention and timestamp limits must be no
/// weaker than the source's. The result lists the reasons if it is not ready, and has warnings about what will differ on the target.
/// </remarks>
/// <example>
/// <code>(Test-WiberMirror target.toml).Reasons</code>
/// Lists what still depends on the source.
/// </example>
/// <example>
/// <code>Test-WiberMirror target.toml -Topic orders -Quiet</code>
/// Returns true if the move of one topic is complete.
/// </example>
[Cmdlet(VerbsDiagnostic.Test, "WiberMirror")]
[OutputType(typeof(CutoverReport), typeof(bool))]
public sealed class TestWiberMirrorCommand : MirrorCommand
{
    /// <summary>Returns only true or false.</summary>
    [Parameter]
    public SwitchParameter Quiet { get; set; }

    /// <summary>Accepts fewer replicas, a shorter retention, narrower timestamp limits or expiring offsets on the target.</summary>
    [Parameter]
    public SwitchParameter AcceptWeakerTarget { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection source = Connect();
        using ClusterConnection target = ConnectTarget();
        MirrorSide to = SideOf(target) with { AcceptWeakerTarget = AcceptWeakerTarget };
        CutoverReport report = Await(token => CutoverCheck.RunAsync(SideOf(source), to, Topic, !NoCheck, token));
        WriteObject(Quiet ? report.Ready : report);
    }
}
