using System.Management.Automation;
using System.Net;
using Wiber.Admin.Security;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Tokens;

/// <summary>A cmdlet that manages API tokens.</summary>
public abstract class TokenCommand : ClusterCommand
{
    internal static TokenManager ManagerOf(ClusterConnection connection) => new(connection.Client, connection.Config);

    /// <summary>Writes an error for each node that has not confirmed a change.</summary>
    internal void RequireConfirmed(string token, IReadOnlyList<UnconfirmedNode> unconfirmed, string consequence)
    {
        var failure = new Failure(
            "Unconfirmed", ErrorCategory.OperationTimeout, "Start or reconnect the node. Run Test-WiberCluster to diagnose it.");
        foreach (UnconfirmedNode node in unconfirmed)
        {
            Guard(node.Node, () => throw new CommandException(
                failure, $"node {node.Node} has not confirmed and {consequence} \"{token}\": {node.Problem}", node.Node));
        }
    }
}

/// <summary>Creates an API token.</summary>
/// <remarks>
/// The token is returned once and cannot be recovered. With an admin token, it is stored in the cluster, and a node that does not
/// confirm it causes an error. Without one, or without a majority, it is stored in the token file.
///
/// A token from Get-WiberToken, or its CSV row, supplies the name, role, rules, expiry and storage. The secret is always new.
/// </remarks>
/// <example>
/// <code>$env:WIBER_TOKEN = (New-WiberToken me -Role Admin -AsPlainText).Token</code>
/// Creates an admin token and uses it in this session.
/// </example>
/// <example>
/// <code>$shop = New-WiberToken shop -Role Write -Topic 'shop.*' -Group 'shop.*' -ExpiresIn 90d</code>
/// Creates a token for one team. Pass $shop.Token to the -Token parameter of other cmdlets.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberToken", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberNewToken))]
public sealed class NewWiberTokenCommand : TokenCommand
{
    /// <summary>Specifies the name, which identifies the token in lists and logs.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string Name { get; set; } = "";

    /// <summary>Specifies the role: Monitor (no messages), Read, Write (publish, and consume in groups) or Admin.</summary>
    [Parameter(Mandatory = true, Position = 1, ValueFromPipelineByPropertyName = true)]
    public ApiRole Role { get; set; }

    /// <summary>Limits the token to topics: names, or prefixes followed by *.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(TopicCompleter))]
    public string[]? Topic { get; set; }

    /// <summary>Limits the token to groups: names, or prefixes followed by *.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(GroupCompleter))]
    public string[]? Group { get; set; }

    /// <summary>Limits the token to transactional ids. Default: the patterns of -Group.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string[]? TransactionalId { get; set; }

    /// <summary>Specifies when the token expires, in seconds or as a duration such as 90d. Default: never.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [DurationTransformation]
    [ValidateDuration(1_000, 36_500 * 86_400_000L)]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? ExpiresIn { get; set; }

    /// <summary>Stores the token in the token file, for use without a majority.</summary>
    [Parameter]
    public SwitchParameter InFile { get; set; }

    /// <summary>Returns the token as a string instead of a SecureString.</summary>
    [Parameter]
    public SwitchParameter AsPlainText { get; set; }

    /// <summary>Also saves the token in a new file that only you can read, as WIBER_TOKEN_FILE requires.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? OutFile { get; set; }

    internal override void ProcessInput()
    {
        RejectRowOfOtherCluster();
        ClusterConnection connection = Connect();
        if (!ShouldProcess($"token {Name}", "Create"))
        {
            return;
        }

        var wanted = new NewToken
        {
            Name = Name,
            Role = TokenFile.NameOf(Role),
            Topics = Topic,
            Groups = Group,
            TransactionalIds = TransactionalId,
            ExpiresAt = DateTimeOffset.UtcNow + (TimeSpan?)ExpiresIn,
        };
        bool inFile = InFile;
        if (Piped is { } input && !(input.IsArgument(nameof(Name)) && input.IsArgument(nameof(Role))))
        {
            wanted = TokenTemplate.Apply(input, wanted);
            inFile |= !input.IsArgument(nameof(InFile)) && input.Find(nameof(WiberToken.Source)) is TokenDescription.InFile;
        }

        string? path = OutFile is null ? null : ResolvePath(OutFile);
        TokenChange change = Await(token => path is null
            ? ManagerOf(connection).CreateAsync(wanted, inFile, token)
            : ManagerOf(connection).CreateAndSaveAsync(wanted, path, inFile, token));
        WriteObject(new WiberNewToken
        {
            Name = Name,
            Role = wanted.Role,
            Token = AsPlainText ? change.Token! : new NetworkCredential("", change.Token).SecurePassword,
            ExpiresAt = wanted.ExpiresAt,
            Source = change.Source,
            Unconfirmed = [.. change.Unconfirmed.Select(node => node.Node)],
            Config = connection.ConfigOrAddresses,
        });
        RequireConfirmed(Name, change.Unconfirmed, "does not yet accept token");
    }
}

/// <summary>Gets the API tokens, without their secrets.</summary>
/// <remarks>
/// Lists the tokens of the cluster and of the nodes' token files. A node that does not respond causes a warning.
/// </remarks>
/// <example>
/// <code>Get-WiberToken | Where-Object IsExpired | Revoke-WiberToken</code>
/// Removes the expired tokens.
/// </example>
/// <example>
/// <code>Get-WiberToken shop</code>
/// Gets one token.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberToken")]
[OutputType(typeof(WiberToken))]
public sealed class GetWiberTokenCommand : TokenCommand
{
    /// <summary>Specifies the names of the tokens. Wildcards are permitted.</summary>
    [Parameter(Position = 0)]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    [ValidateNotNullOrEmpty]
    public string[] Name { get; set; } = ["*"];

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        TokenList list = Await(ManagerOf(connection).ListAsync);
        WildcardPattern[] patterns = [.. Name.Select(name => new WildcardPattern(name, WildcardOptions.IgnoreCase))];
        foreach (UnconfirmedNode node in list.Unconfirmed)
        {
            WriteWarning($"The list may lack tokens of {node.Node}: {node.Problem}");
        }

        foreach (TokenDescription token in list.Tokens.Where(token => patterns.Any(pattern => pattern.IsMatch(token.Name))))
        {
            WriteObject(new WiberToken
            {
                Name = token.Name,
                Role = token.Role,
                Rules = token.Rules is null ? null : new TextList(token.Rules),
                ExpiresAt = token.ExpiresAt,
                PreviousExpiresAt = token.PreviousExpiresAt,
                Source = token.Source,
                Nodes = token.Nodes is null ? null : new TextList(token.Nodes),
                Config = connection.ConfigOrAddresses,
            });
        }
    }
}

/// <summary>Revokes an API token.</summary>
/// <remarks>
/// Nodes reject the token, close its connections and abort its transactions, even if it is in their token files. A node that
/// does not confirm the revocation causes an error. Run the cmdlet again to check on that node.
///
/// Its schedules are paused. The cmdlet lists what has stopped; to stop nothing, use Update-WiberToken.
/// </remarks>
/// <example>
/// <code>Revoke-WiberToken shop</code>
/// Revokes the token on all nodes.
/// </example>
/// <example>
/// <code>Revoke-WiberToken shop -WhatIf</code>
/// Shows which token would be revoked.
/// </example>
[Cmdlet(VerbsSecurity.Revoke, "WiberToken", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
public sealed class RevokeWiberTokenCommand : TokenCommand
{
    /// <summary>Specifies the names of the tokens.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string[] Name { get; set; } = [];

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (string name in Name.Where(name => ShouldProcess($"token {name}", "Revoke")))
        {
            Guard(name, () =>
            {
                TokenChange change = Await(token => ManagerOf(connection).RevokeAsync(name, token));
                foreach (string line in change.DescribeStopped())
                {
                    Say($"Revoking token \"{name}\" {line}");
                }

                RequireConfirmed(name, change.Unconfirmed, "may still accept token");
            });
        }
    }
}
