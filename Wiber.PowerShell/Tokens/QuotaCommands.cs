using System.Management.Automation;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Tokens;

/// <summary>Gets what each token uses, and its quotas.</summary>
/// <remarks>Returns one object for each resource that a token uses or has a quota for. A token with patterns sees only its own.</remarks>
/// <example>
/// <code>Get-WiberQuota | Where-Object Resource -eq connections | Sort-Object Used -Descending</code>
/// Finds the tokens with the most connections.
/// </example>
/// <example>
/// <code>Get-WiberQuota shop</code>
/// Gets the usage of one token.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberQuota")]
[OutputType(typeof(WiberQuota))]
public sealed class GetWiberQuotaCommand : TokenCommand
{
    /// <summary>Specifies the names of the tokens. Wildcards are permitted.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Name { get; set; } = ["*"];

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        UsageReport report = Await(connection.Client.GetUsageAsync);
        WildcardPattern[] patterns = [.. Name.Select(name => new WildcardPattern(name, WildcardOptions.IgnoreCase))];
        foreach (UnconfirmedNode node in report.Unconfirmed)
        {
            WriteWarning($"The connections to {node.Node} are unknown: {node.Problem}");
        }

        foreach (LimitUsage usage in report.Usage.Where(each => patterns.Any(pattern => pattern.IsMatch(each.Owner))))
        {
            WriteObject(new WiberQuota(usage, connection.ConfigOrAddresses));
        }
    }
}

/// <summary>Sets or removes quotas of a token.</summary>
/// <remarks>Other quotas stay unchanged. A quota below the current usage deletes nothing, and rejects further use.</remarks>
/// <example>
/// <code>Set-WiberQuota shop -Connections 200 -StoredBytes 10GB -PublishRate 5MB</code>
/// Limits three resources of a token.
/// </example>
/// <example>
/// <code>Set-WiberQuota shop -Remove publish_rate</code>
/// Removes one quota.
/// </example>
[Cmdlet(VerbsCommon.Set, "WiberQuota", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
public sealed class SetWiberQuotaCommand : TokenCommand
{
    /// <summary>Specifies the name of the token.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string Name { get; set; } = "";

    /// <summary>Limits the connections to each node. It does not apply to an admin of the cluster.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? Connections { get; set; }

    /// <summary>Limits the topics that the token owns.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? Topics { get; set; }

    /// <summary>Limits the partitions of its topics.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? Partitions { get; set; }

    /// <summary>Limits its consumer groups and queues.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? Groups { get; set; }

    /// <summary>Limits the members of all its groups and queues.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? Members { get; set; }

    /// <summary>Limits its transactional IDs.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? TransactionalIds { get; set; }

    /// <summary>Limits the delayed messages that wait for its topics.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? DelayedMessages { get; set; }

    /// <summary>Limits its schedules.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? Schedules { get; set; }

    /// <summary>Limits the uncompressed size of the messages in its topics, such as 10GB.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(0, long.MaxValue)]
    public long? StoredBytes { get; set; }

    /// <summary>Limits the bytes that it publishes per second, such as 5MB.</summary>
    [Parameter]
    [NotBlank]
    [ValidateRange(1, long.MaxValue)]
    public long? PublishRate { get; set; }

    /// <summary>Removes the quotas of these resources.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [ValidateSet(
        "connections", "topics", "partitions", "groups", "transactional_ids", "delayed_messages", "schedules", "stored_bytes",
        "publish_rate", "group_members")]
    public string[] Remove { get; set; } = [];

    /// <summary>Makes the token the owner of existing topics.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(TopicCompleter))]
    public string[] OwnTopic { get; set; } = [];

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        (string, long?)[] quotas =
        [
            ("connections", Connections), ("topics", Topics), ("partitions", Partitions), ("groups", Groups),
            ("transactional_ids", TransactionalIds), ("delayed_messages", DelayedMessages), ("schedules", Schedules),
            ("stored_bytes", StoredBytes), ("publish_rate", PublishRate), ("group_members", Members),
        ];
        string[] removed = Array.ConvertAll(Remove, each => each.ToLowerInvariant());
        if (ShouldProcess($"token {Name}", "Set quotas"))
        {
            Guard(Name, () => Await(token => connection.Client.SetQuotasAsync(Name, quotas, removed, OwnTopic, token)));
        }
    }
}

/// <summary>Closes or deletes what a token owns.</summary>
/// <remarks>
/// Releasing transactional IDs aborts their transactions. Releasing topics deletes those that the token created, with their
/// messages. Revoke the token or lower its quota first, or its programs take the resources again.
/// </remarks>
/// <example>
/// <code>Clear-WiberUsage shop connections</code>
/// Closes the connections of a token on all nodes.
/// </example>
/// <example>
/// <code>Clear-WiberUsage shop topics, groups -WhatIf</code>
/// Shows what would be deleted.
/// </example>
[Cmdlet(VerbsCommon.Clear, "WiberUsage", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
public sealed class ClearWiberUsageCommand : TokenCommand
{
    // Get-WiberQuota returns several objects for each token.
    private readonly HashSet<(WiberClient Client, string Name)> _seen = [];

    /// <summary>Specifies the name of the token.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string Name { get; set; } = "";

    /// <summary>Specifies the resources to release.</summary>
    [Parameter(Mandatory = true, Position = 1)]
    [ValidateSet("connections", "transactional_ids", "schedules", "delayed_messages", "topics", "groups")]
    public string[] Resource { get; set; } = [];

    internal override void ProcessInput()
    {
        WiberClient client = Connect().Client;
        string[] resources = Array.ConvertAll(Resource, each => each.ToLowerInvariant());
        Guard(Name, () =>
        {
            if (_seen.Add((client, Name))
                && ShouldProcess($"{Await(client.GetUsageAsync).Describe(Name, resources)} of token {Name}", "Remove"))
            {
                UsageReport report = Await(token => client.ReleaseUsageAsync(Name, resources, token));
                RequireConfirmed(Name, resources.Contains("connections") ? report.Unconfirmed : [], "may still have connections of");
            }
        });
    }
}

/// <summary>The usage of one resource by one token.</summary>
public sealed class WiberQuota
{
    private readonly LimitUsage _usage;

    internal WiberQuota(LimitUsage usage, string config) => (_usage, Config) = (usage, config);

    /// <summary>The name of the token.</summary>
    public string Name => _usage.Owner!;

    /// <summary>The resource, such as topics or stored_bytes.</summary>
    public string Resource => _usage.Resource;

    /// <summary>The amount in use.</summary>
    public long Used => _usage.Used;

    /// <summary>The quota; null if there is none.</summary>
    public long? Max => _usage.Max;

    /// <summary>For the resource topics, their names.</summary>
    public IReadOnlyList<string>? OwnedTopics => _usage.Names is { } names ? new TextList(names) : null;

    /// <summary>The cluster's configuration file or addresses.</summary>
    public string Config { get; }
}
