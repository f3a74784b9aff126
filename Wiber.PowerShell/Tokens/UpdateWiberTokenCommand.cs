using System.Management.Automation;
using System.Net;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Tokens;

/// <summary>Rotates an API token: gives it a new secret.</summary>
/// <remarks>
/// The token keeps its name, rights, quotas, topics and schedules. The old secret and its connections keep working for the grace
/// period. The new secret is returned once and cannot be recovered.
///
/// The cmdlet needs an admin token and a majority. A node that does not confirm the rotation causes an error. A token of a token file
/// moves into the cluster; to use an admin's new secret without a majority, copy this machine's updated token file to the nodes.
/// </remarks>
/// <example>
/// <code>Update-WiberToken shop -Grace 7d -OutFile shop.token</code>
/// Replaces the secret in the file, and leaves a week to deploy it.
/// </example>
/// <example>
/// <code>$shop = Update-WiberToken shop -Grace 0</code>
/// Ends a leaked secret immediately.
/// </example>
[Cmdlet(VerbsData.Update, "WiberToken", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNewToken))]
public sealed class UpdateWiberTokenCommand : TokenCommand
{
    /// <summary>Specifies the name of the token.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string Name { get; set; } = "";

    /// <summary>Specifies how long earlier secrets stay valid at most, in seconds or as a duration such as 7d. Default: 24h.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, TokenRotation.GraceMsMax)]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Grace { get; set; }

    /// <summary>Specifies when the token expires, in seconds or as a duration such as 90d. Default: its current expiry.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 36_500 * 86_400_000L)]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? ExpiresIn { get; set; }

    /// <summary>Returns the secret as a string instead of a SecureString.</summary>
    [Parameter]
    public SwitchParameter AsPlainText { get; set; }

    /// <summary>Also saves the secret in a new file, or replaces the old one in its file.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? OutFile { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        if (!ShouldProcess($"token {Name}", "Rotate"))
        {
            return;
        }

        var rotation = new TokenRotation((long?)((TimeSpan?)Grace)?.TotalMilliseconds, DateTimeOffset.UtcNow + (TimeSpan?)ExpiresIn);
        string? path = OutFile is null ? null : ResolvePath(OutFile);
        RotatedToken rotated = Await(token => ManagerOf(connection).RotateAsync(Name, rotation, path, token));
        WriteObject(new WiberNewToken
        {
            Name = Name,
            Role = rotated.Role,
            Token = AsPlainText ? rotated.Token : new NetworkCredential("", rotated.Token).SecurePassword,
            ExpiresAt = rotated.ExpiresAt,
            PreviousExpiresAt = rotated.PreviousExpiresAt,
            Source = TokenDescription.InCluster,
            Unconfirmed = [.. rotated.Unconfirmed.Select(node => node.Node)],
            Config = connection.ConfigOrAddresses,
        });
        foreach (string warning in rotated.Warnings)
        {
            // With -WarningAction Stop, a warning would end the assignment that receives the secret.
            Say($"Note: {warning}");
        }

        RequireConfirmed(Name, rotated.Unconfirmed, "may accept only the old secret of token");
    }
}
