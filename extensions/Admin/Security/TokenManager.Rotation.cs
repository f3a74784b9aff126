using System.Text;
using Wiber.Client;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Security;

namespace Wiber.Admin.Security;

internal sealed partial class TokenManager
{
    /// <summary>Gives a token a new secret. This needs a majority, because only the cluster can store two secrets.</summary>
    /// <param name="name">The token's name.</param>
    /// <param name="rotation">The grace period and the expiry.</param>
    /// <param name="path">The file to create or replace with the new secret, or null.</param>
    /// <param name="cancellationToken">Cancels the wait. The token might still be rotated.</param>
    internal async Task<RotatedToken> RotateAsync(string name, TokenRotation rotation, string? path, CancellationToken cancellationToken)
    {
        rotation = rotation with { Token = ApiToken.Create() };
        if (path is null)
        {
            return await RotateInClusterAsync(name, rotation, isSaved: false, cancellationToken).ConfigureAwait(false);
        }

        // The secret must be on disk before it is valid, but running clients must not read it until then.
        await RequireReplaceableAsync(name, path, cancellationToken).ConfigureAwait(false);
        string pending = $"{path}.new";
        byte[] content = Encoding.ASCII.GetBytes(rotation.Token + "\n");
        try
        {
            DurableFile.Create(pending, content, isSecret: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            string reason = File.Exists(pending)
                ? $"this file may have the secret of an interrupted rotation. If that secret works, move it to {path}; otherwise delete it"
                : $"the file cannot be created: {error.Message}";
            throw new SecurityFileException(pending, $"the token was not rotated, because {reason}", error);
        }

        RotatedToken rotated;
        try
        {
            rotated = await RotateInClusterAsync(name, rotation, isSaved: true, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is SecurityFileException or ArgumentException or WiberApiException { MayBeStored: false })
        {
            File.Delete(pending);
            throw;
        }

        try
        {
            DurableFile.Replace(path, content, isSecret: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SecurityFileException(
                path, $"cannot replace the file: {error.Message}; the token was rotated, and its new secret is in {pending}", error);
        }

        File.Delete(pending);
        return rotated;
    }

    /// <summary>A mistyped path must not destroy another token, such as the admin's own login.</summary>
    private async Task RequireReplaceableAsync(string name, string path, CancellationToken cancellationToken)
    {
        if (!Path.Exists(path))
        {
            return;
        }

        string old = ApiToken.ReadFile(path);
        using WiberClient holder = client.WithToken(old);
        try
        {
            if (!ApiToken.IsWellFormed(old) || (await holder.GetOwnTokenAsync(cancellationToken).ConfigureAwait(false)).Name != name)
            {
                throw new SecurityFileException(path, $"the file does not contain token \"{name}\", so nothing was changed; specify another file");
            }
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Unauthorized)
        {
            // A node names the token of an expired or revoked secret. An unknown secret may be valid in another cluster.
            if (!error.Detail.Contains($"token \"{name}\"", StringComparison.Ordinal))
            {
                throw new SecurityFileException(
                    path,
                    $"this cluster does not know the file's secret as token \"{name}\", so nothing was changed; specify another file",
                    error);
            }
        }
    }

    private async Task<RotatedToken> RotateInClusterAsync(
        string name, TokenRotation rotation, bool isSaved, CancellationToken cancellationToken)
    {
        Survey survey = await SurveyAsync(client, cancellationToken).ConfigureAwait(false);
        bool wasAccepted = PreferAccepting(survey);
        List<string> warnings = [];
        if (wasAccepted && !isSaved && (await client.GetOwnTokenAsync(cancellationToken).ConfigureAwait(false)).Name == name)
        {
            if (rotation.GraceMs == 0)
            {
                throw new WiberApiException(
                    "invalid_argument",
                    null,
                    $"token \"{name}\" is your own login, and an interruption would lose its only secret; "
                    + "specify a file for it (--out-file or -OutFile), or a grace period");
            }

            warnings.Add($"token \"{name}\" is your own login; put the new secret in login.token, or wherever you keep it, before the old one ends");
        }

        // After the rotation, the list no longer shows which files have the token.
        List<string> staleNodes = wasAccepted ? await FindRecoveryNodesAsync(name, cancellationToken).ConfigureAwait(false) : [];
        RotatedToken rotated;
        try
        {
            rotated = await client.RotateTokenAsync(name, rotation, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (wasAccepted && error.Code == WiberErrorCodes.Unauthorized)
        {
            rotated = await RepeatWithNewSecretAsync(name, rotation, cancellationToken).ConfigureAwait(false);
        }

        // Only the tokens of a node's file work without a majority.
        EditIfWritable(FindInFile(name), entry =>
        {
            TokenFile.ReplaceRotated(FilePath, entry.WithSecret(rotated.Token) with { ExpiresAt = rotated.ExpiresAt });
            staleNodes.RemoveAll(id => config!.Nodes.Any(node => node.Id == id && ReadsFile(node, survey)));
        });
        if (staleNodes.Count > 0)
        {
            warnings.Add(
                $"the token file of {string.Join(", ", staleNodes)} lacks the new secret of \"{name}\", so it will not work there after a start "
                + "without a majority; update that file, or add another admin token to it with `wiber token create --in-file`");
        }

        return rotated with { Warnings = warnings };
    }

    /// <summary>Returns the nodes that accept an admin token without a majority, because it is in their token file.</summary>
    private async Task<List<string>> FindRecoveryNodesAsync(string name, CancellationToken cancellationToken)
    {
        TokenList list = await client.GetTokensAsync(cancellationToken).ConfigureAwait(false);
        return
        [
            .. list.Tokens.Where(token => token.Name == name && token.IsUnrestricted)
                .SelectMany(token => token.Nodes ?? []),
        ];
    }

    /// <summary>If the caller has ended its own secret and the response was lost, only the new secret can confirm the rotation.</summary>
    private async Task<RotatedToken> RepeatWithNewSecretAsync(string name, TokenRotation rotation, CancellationToken cancellationToken)
    {
        using WiberClient holder = client.WithToken(rotation.Token!);
        try
        {
            return await holder.RotateTokenAsync(name, rotation, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error)
        {
            error.MayBeStored = true;
            throw;
        }
    }
}
