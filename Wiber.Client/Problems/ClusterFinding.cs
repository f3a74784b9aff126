using Wiber.Client.Text;

namespace Wiber.Client.Diagnostics;

/// <summary>Represents the result of a health check on a cluster or its machine.</summary>
/// <param name="Severity">The severity.</param>
/// <param name="Check">The name of the check.</param>
/// <param name="Target">The node, cluster or machine that was checked.</param>
/// <param name="Message">The description of the result.</param>
/// <param name="Action">The suggested remedy, or null.</param>
internal sealed record ClusterFinding(FindingSeverity Severity, string Check, string Target, string Message, string? Action = null)
{
    /// <summary>
    /// Identifies a problem while its message changes. Findings with one key are stages or parts of one problem. Receivers of
    /// alerts store keys, so a released key must not change.
    /// </summary>
    internal string Key => Check is "Leader" or "Margin" or "Access" ? Cause : $"{Cause}/{KeyTarget ?? Target}";

    /// <summary>Replaces the check in the key, if a target can have independent problems in one check.</summary>
    internal string? Kind { get; init; }

    /// <summary>Replaces the target in the key, if that is not stable or not specific enough.</summary>
    internal string? KeyTarget { get; init; }

    /// <summary>Orders the stages of a problem within one severity. A higher rank is worse.</summary>
    internal int Rank { get; init; }

    /// <summary>The number of affected jobs or messages, or 0.</summary>
    internal long Count { get; init; }

    /// <summary>When the latest of the dead jobs died, or null.</summary>
    internal DateTimeOffset? FailedAt { get; init; }

    /// <summary>Whether a node reports the problem only after watching it for some time, which a restart resets.</summary>
    internal bool IsTimed { get; init; }

    private string Cause => Kind ?? Check.ToLowerInvariant().Replace(' ', '-');

    /// <summary>Creates a finding for a check that passed.</summary>
    public static ClusterFinding Ok(string check, string target, string message) =>
        new(FindingSeverity.Ok, check, target, message);

    /// <summary>Creates a finding for a cluster that works with reduced fault tolerance.</summary>
    public static ClusterFinding Warning(string check, string target, string message, string? action) =>
        new(FindingSeverity.Warning, check, target, message, action);

    /// <summary>Creates a finding for a failure.</summary>
    public static ClusterFinding Error(string check, string target, string message, string? action) =>
        new(FindingSeverity.Error, check, target, message, action);
}

/// <summary>Specifies the severity of a finding.</summary>
public enum FindingSeverity
{
    /// <summary>The check passed.</summary>
    Ok,

    /// <summary>The cluster works, but with reduced fault tolerance, or some work is not done.</summary>
    Warning,

    /// <summary>The cluster does not work, or its nodes report inconsistent state.</summary>
    Error,
}

/// <summary>Provides the commands that a front end, such as the CLI, suggests as remedies.</summary>
internal interface IClusterAdvice
{
    /// <summary>Gets the command that starts all stopped nodes.</summary>
    public string StartCluster { get; }

    /// <summary>Gets the command that adds a node.</summary>
    public string AddNode { get; }

    /// <summary>Gets the advice for preserving diagnostic data.</summary>
    public string KeepEvidence { get; }

    /// <summary>Returns the command that starts a node.</summary>
    public string Start(string node);

    /// <summary>Returns the command that resumes a suspended node.</summary>
    public string Resume(string node);

    /// <summary>Returns the command that shows a node's log.</summary>
    public string ShowLog(string node);

    /// <summary>Returns the command that restarts a node.</summary>
    public string Restart(string node);

    /// <summary>Returns the command that ends a node's isolation.</summary>
    public string Heal(string node);

    /// <summary>Returns the command that adds an already configured node to the cluster membership.</summary>
    public string TakeIn(string node);

    /// <summary>Gets the command that shows the clocks.</summary>
    public string ShowTime { get; }

    /// <summary>Gets the command that renews the node certificates.</summary>
    public string RenewCertificates => "wiber cert renew";

    internal string ListJobs(string queue) => $"wiber jobs {ShellQuote.Sh(queue)}";

    /// <summary>Returns the whole remedy, because a front end with keys or buttons needs other sentences.</summary>
    internal string HandleDeadJobs(string queue) => DescribeDeadJobCommands(
        $"{ListJobs(queue)} --state dead",
        $"wiber jobs retry {ShellQuote.Sh(queue)} --state dead",
        $"wiber jobs cancel {ShellQuote.Sh(queue)} --state dead");

    internal static string DescribeDeadJobCommands(string list, string retry, string cancel) =>
        $"See `{list}`. Fix the cause and run `{retry}`, or give up with `{cancel}`.";

    internal string DescribeGroup(string group) => $"wiber groups describe {ShellQuote.Sh(group)}";

    internal string ResetGroup(string topic) => $"wiber groups reset GROUP --topic {ShellQuote.Sh(topic)} --partition N --to OFFSET";

    internal string ClearFaults => "wiber fault clear";

    internal string RewindTimestamps => "wiber time rewind";

    internal string RenewToken(string token) => $"wiber token rotate {ShellQuote.Sh(token)} --expires-in 90d";
}
