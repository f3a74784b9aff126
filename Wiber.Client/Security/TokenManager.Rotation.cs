using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Files;

namespace Wiber.Client.Security;

public sealed partial class TokenManager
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
            return await RotateInClusterAsync(name, rotation, cancellationToken).ConfigureAwait(false);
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
            rotated = await RotateInClusterAsync(name, rotation, cancellationToken).ConfigureAwait(false);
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
            // The secret in the file has ended.
        }
    }

    private async Task<RotatedToken> RotateInClusterAsync(string name, TokenRotation rotation, CancellationToken cancellationToken)
    {
        Survey survey = await SurveyAsync(client, cancellationToken).ConfigureAwait(false);
        bool wasAccepted = PreferAccepting(survey);
        RotatedToken rotated;
        try
        {
            rotated = await client.RotateTokenAsync(name, rotation, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (wasAccepted && error.Code == WiberErrorCodes.Unauthorized)
        {
            rotated = await RepeatWithNewSecretAsync(name, rotation, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == UnknownPath)
        {
            throw new WiberApiException(WiberErrorCodes.NotUpgraded, error.Status, TokenRotation.NotUpgraded, error);
        }

        // Only the tokens of a node's file work without a majority.
        EditIfWritable(
            FindInFile(name), entry => TokenFile.Replace(FilePath, entry.WithSecret(rotated.Token) with { ExpiresAt = rotated.ExpiresAt }));
        return rotated;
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
