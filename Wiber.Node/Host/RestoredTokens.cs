using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Host;

/// <summary>Reports the tokens that a restore makes valid, and creates a login if the operator's is not among them.</summary>
/// <param name="cluster">The new cluster, which requires tokens.</param>
/// <param name="state">The tokens at the end of the backup.</param>
/// <param name="restoredTo">The last entry of the backup.</param>
internal sealed class RestoredTokens(ClusterConfig cluster, TokenState state, LogIndex restoredTo)
{
    private readonly string _tokenFile = cluster.Security.Tokens!;

    /// <summary>The data is already restored, so an unusable file causes only a warning.</summary>
    public void Review(Action<string> warn)
    {
        TokenEntry[] valid = [];
        string? login;
        try
        {
            // If the token file is unusable, the warning still names the tokens of the backup.
            valid = FindValid([]);
            valid = FindValid(File.Exists(_tokenFile) ? TokenFile.Read(_tokenFile) : []);
            var admins = new TokenTable([.. valid.Where(token => token.Rights.IsUnrestricted)]);
            login = admins.Find(ApiToken.FromEnvironment() ?? ClientLogin.Find(cluster)) is not null ? null
                : admins.Find(ClientLogin.Find(cluster)) is not null ? $"the admin login is in {ClientLogin.PathOf(cluster)}"
                : CreateLogin();
            if (login is not null && ApiToken.FromEnvironment() is not null)
            {
                login += $"; {ApiToken.Variable} or {ApiToken.FileVariable} overrides that file, so unset it";
            }
        }
        catch (Exception error) when (ExitCode.Of(error) is not null)
        {
            login = $"cannot check the tokens or provide an admin login: {error.Message}; "
                + "if yours is rejected, run on this machine: wiber token create rescue --role admin --in-file";
        }

        if (valid.Length > 0)
        {
            warn("these tokens are valid after the restore, even if they were revoked or changed after the backup: "
                + string.Join(", ", valid.Select(token => $"{token.Name} ({TokenFile.NameOf(token.Role)})").Distinct())
                + "; repeat any such change, for example with `wiber token revoke NAME`");
        }

        if (login is not null)
        {
            warn(login);
        }
    }

    private TokenEntry[] FindValid(IReadOnlyList<TokenEntry> file) =>
    [
        .. state.Merge(file).Where(token => !(token.ExpiresAt <= DateTimeOffset.UtcNow))
            .OrderBy(token => token.Name, StringComparer.Ordinal),
    ];

    private string CreateLogin()
    {
        string name = RestoreLogin.CreateName(restoredTo);
        string path = ClientLogin.PathOf(cluster);
        string? previous = File.Exists(path) ? $"{path}.before-{name}" : null;
        string token = TokenFile.Add(_tokenFile, name, ApiRole.Admin);
        if (previous is not null)
        {
            DurableFile.Rename(path, previous);
        }

        DurableFile.Create(path, Encoding.ASCII.GetBytes(token + "\n"), isSecret: true);
        return $"tokens created after the backup are lost, so the new admin token {name} is in {path}"
            + (previous is null ? "" : $", and the previous login in {previous}")
            + $"; use it if your login is rejected, and otherwise run `wiber token revoke {name}` and delete the file";
    }
}
