using System.IO.Enumeration;
using System.Text;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Platform.Backups;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Host;

/// <summary>Revokes the tokens that the operator of a restore has not confirmed, and creates a login if theirs is not valid.</summary>
/// <param name="cluster">The new cluster.</param>
/// <param name="options">The operator's decisions.</param>
internal sealed class RestoredTokens(ClusterConfig cluster, RestoreOptions options)
{
    private readonly IReadOnlyList<TokenEntry> _file = File.Exists(cluster.Security.Tokens) ? TokenFile.Read(cluster.Security.Tokens) : [];
    private TokenState _state = TokenState.Empty;
    private string[] _revoked = [];

    /// <summary>
    /// The tokens that the original may have revoked after the backup. That includes those of its token file, but the file of a copy is
    /// its own. A cluster without replicated tokens has only that file.
    /// </summary>
    public TokenEntry[] ListRevived(AppliedState backup) =>
        backup.Has(ClusterFeature.ReplicatedTokens) ? FindValid(backup.Tokens, options.As == RestoreMode.Copy ? [] : _file) : [];

    /// <summary>Returns the commands that the restore must append.</summary>
    /// <exception cref="BackupException">The tokens are not confirmed, or a confirmed token does not exist.</exception>
    public BrokerCommand[] Review(AppliedState backup)
    {
        string[] revived = [.. ListRevived(backup).Select(token => token.Name).Distinct()];
        if (options is { As: RestoreMode.Replacement, KeepTokens: null } && revived.Length > 0)
        {
            throw new BackupException(
                "cannot restore: a backup lacks later revocations, so confirm its tokens. Remove those that were revoked or changed since, "
                + $"and add: --keep-tokens {string.Join(',', revived)} (PowerShell: -KeepTokens)");
        }

        IReadOnlyList<string> kept = options.KeepTokens ?? [];
        string[] valid = [.. FindValid(backup.Tokens, _file).Select(token => token.Name).Distinct()];
        if (kept.Except(valid).FirstOrDefault(name => !name.AsSpan().ContainsAny('*', '?')) is { } unknown)
        {
            throw new BackupException($"cannot restore: there is no valid token \"{unknown}\" to keep; the tokens are: {string.Join(',', valid)}");
        }

        _state = backup.Tokens;
        _revoked = [.. revived.Where(name => !kept.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false)))];
        return [.. _revoked.Select(Revoke)];
    }

    /// <summary>Reports the tokens, and provides a login. The data is already restored, so an unusable file causes only a warning.</summary>
    public void Complete(LogIndex restoredTo, Action<string> warn)
    {
        if (_revoked.Length > 0)
        {
            warn($"the restore has revoked these tokens: {string.Join(", ", _revoked)}");
        }

        if (cluster.Security.Tokens is null)
        {
            return;
        }

        TokenEntry[] valid = FindValid(_state, _file);
        string? login;
        try
        {
            var admins = new TokenTable([.. valid.Where(token => token.Rights.IsUnrestricted)]);
            login = admins.Find(ApiToken.FromEnvironment() ?? ClientLogin.Find(cluster)) is not null ? null
                : admins.Find(ClientLogin.Find(cluster)) is not null ? $"the admin login is in {ClientLogin.PathOf(cluster)}"
                : CreateLogin(cluster.Security.Tokens, restoredTo);
            if (login is not null && ApiToken.FromEnvironment() is not null)
            {
                login += $"; {ApiToken.Variable} or {ApiToken.FileVariable} overrides that file, so unset it";
            }
        }
        catch (Exception error) when (ExitCode.Of(error) is not null)
        {
            login = $"cannot provide an admin login: {error.Message}; "
                + "if yours is rejected, run on this machine: wiber token create rescue --role admin --in-file";
        }

        if (valid.Length > 0)
        {
            warn($"these tokens are valid: {string.Join(", ", valid.Select(token => $"{token.Name} ({TokenFile.NameOf(token.Role)})").Distinct())}");
        }

        if (login is not null)
        {
            warn(login);
        }
    }

    private static TokenEntry[] FindValid(TokenState state, IReadOnlyList<TokenEntry> file) =>
    [
        .. state.Merge(file).Where(token => !(token.ExpiresAt <= DateTimeOffset.UtcNow))
            .OrderBy(token => token.Name, StringComparer.Ordinal),
    ];

    private RevokeToken Revoke(string name)
    {
        var command = new RevokeToken(name, [.. _file.Where(entry => entry.Name == name).Select(TokenState.HashOf)]);
        (ApplyStatus status, _state) = command.Change(_state, LogIndex.Zero);
        return status == ApplyStatus.TokenChanged
            ? command
            : throw new BackupException($"cannot restore: the backup has too many revoked tokens to revoke {name}; add it to --keep-tokens");
    }

    private string CreateLogin(string tokenFile, LogIndex restoredTo)
    {
        string name = RestoreLogin.CreateName(restoredTo);
        string path = ClientLogin.PathOf(cluster);
        string? previous = File.Exists(path) ? $"{path}.before-{name}" : null;
        string token = TokenFile.Add(tokenFile, name, ApiRole.Admin);
        if (previous is not null)
        {
            DurableFile.Rename(path, previous);
        }

        DurableFile.Create(path, Encoding.ASCII.GetBytes(token + "\n"), isSecret: true);
        return $"no admin login of this machine is valid after the restore, so the new admin token {name} is in {path}"
            + (previous is null ? "" : $", and the previous login in {previous}")
            + $"; use it if your login is rejected, and otherwise run `wiber token revoke {name}` and delete the file";
    }
}
