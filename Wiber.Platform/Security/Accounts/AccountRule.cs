using System.Net;
using System.Runtime.InteropServices;
using Wiber.Client.Configuration;
using Wiber.Protocol.Security;

namespace Wiber.Platform.Security.Accounts;

/// <summary>
/// Restricts a port without credentials to the account of this process and to administrators. A server asks once per connection,
/// directly after accepting it, because the operating system forgets the account of a closed socket.
/// </summary>
internal sealed class AccountRule
{
    /// <summary>The remedy that admits every account.</summary>
    public const string Setting = "set allow_local_accounts = true under [security] in cluster.toml";

    private const string UnknownAccount = "a client whose account is unknown (macOS 27 and WSL 1 report none)";

    private readonly string _subject;
    private readonly string _credentials;
    private readonly NodeConfig? _node;

    private AccountRule(string subject, string credentials, NodeConfig? node) => (_subject, _credentials, _node) = (subject, credentials, node);

    /// <summary>Returns the rule for the client ports and the gateway, or null if they serve every account.</summary>
    /// <param name="config">The cluster.</param>
    /// <param name="node">The node whose folder keeps the secret of an <see cref="OwnerChallenge"/>; null for no challenge.</param>
    public static AccountRule? ForClients(ClusterConfig config, NodeConfig? node = null) =>
        config.Security is { Tokens: null, AllowLocalAccounts: false } ? new("this cluster has no tokens", "enable tokens", node) : null;

    /// <summary>Returns the rule for the peer port, or null. Tokens do not protect that port, so they do not lift its rule.</summary>
    public static AccountRule? ForPeers(ClusterConfig config, NodeConfig node) =>
        config is { Tls: null, Security: { PeerSecret: null, AllowLocalAccounts: false } }
            ? new("this peer port has neither TLS nor peer_secret", "enable tokens with one of those", node)
            : null;

    /// <summary>Returns null if the connection is admitted, which includes those from other hosts.</summary>
    public AccountRejection? Check(EndPoint? client, EndPoint? server)
    {
        if (client is not IPEndPoint from || server is not IPEndPoint to)
        {
            return Check(account: null);
        }

        if (!OwnerProof.IsLocal(from, to) || Check(FindAccount(OwnerProof.Unmap(from), OwnerProof.Unmap(to))) is not { } rejection)
        {
            return null;
        }

        return _node is null ? rejection : rejection with { Challenge = new OwnerChallenge(_node.DataDirectory, from, to) };
    }

    /// <summary>Returns null if a local client is admitted.</summary>
    /// <param name="account">The client's account, or null if it is unknown.</param>
    public AccountRejection? Check(LocalAccount? account)
    {
        if (account is { IsAdmitted: true })
        {
            return null;
        }

        return new AccountRejection(
            $"{_subject}, so it serves only the account that started it and administrators, and not "
            + $"{account?.Name ?? UnknownAccount}; {_credentials}, or {Setting}",
            IsAccountKnown: account is not null);
    }

    private static LocalAccount? FindAccount(IPEndPoint client, IPEndPoint server)
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsSocketOwner.Find(client, server);
        }

        if (OperatingSystem.IsMacOS())
        {
            return MacSocketOwner.Find(client, server);
        }

        return OperatingSystem.IsLinux() ? LinuxSocketOwner.Find(client, server) : null;
    }
}

/// <summary>The connection feature that marks a connection as rejected by the <see cref="AccountRule"/>.</summary>
/// <param name="Reason">The message for the client, with the remedies.</param>
/// <param name="IsAccountKnown">False also for the owner's client that disconnected before the server accepted it.</param>
internal sealed record AccountRejection(string Reason, bool IsAccountKnown)
{
    /// <summary>Lifts the rejection of an HTTP connection once it is met; null if the server offers none.</summary>
    public OwnerChallenge? Challenge { get; init; }
}

/// <summary>The account that owns a client's socket.</summary>
/// <param name="Name">Its user ID or security identifier, for messages.</param>
/// <param name="IsAdmitted">Whether it is the account of this process, or an administrator.</param>
internal sealed record LocalAccount(string Name, bool IsAdmitted)
{
    public static uint OwnUserId => geteuid();

    public static LocalAccount OfUserId(uint user) => new($"uid {user}", user == 0 || user == OwnUserId);

    public static LocalAccount OfHiddenProcess(int id) => new(
        $"process {id}, whose account is hidden: Windows identifies another account's process, even an administrator's, "
        + "only to a privileged server, and Administrator protection gives an elevated terminal another account",
        IsAdmitted: false);

    [DllImport("libc")]
    private static extern uint geteuid();
}
