using System.Diagnostics;
using System.Text;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;

namespace Wiber.Admin.Security;

/// <summary>
/// Creates, lists and revokes tokens in the cluster. Where that is impossible, because no majority is running or the caller has no
/// admin token, it uses the token file of the configuration, which affects only the nodes that read that file.
/// </summary>
/// <param name="client">A client of the cluster.</param>
/// <param name="config">The cluster's configuration, or null if the cluster is known only by its addresses.</param>
internal sealed partial class TokenManager(WiberClient client, ClusterConfig? config)
{
    /// <summary>Nodes check their token file every second.</summary>
    private static readonly TimeSpan ReloadTimeout = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private string FilePath => config?.Security.Tokens ?? throw new SecurityFileException(
        config?.FilePath ?? ClusterConfig.DefaultFileName,
        "the configuration does not specify a token file, so the API does not require authentication; to enable tokens, add:\n\n"
        + "[security]\ntokens = \"api-tokens\"");

    /// <summary>Creates a token.</summary>
    /// <param name="token">The token to create.</param>
    /// <param name="inFile">True to use the token file even if the cluster is available.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request is invalid or was rejected, or no leader responded in time.</exception>
    /// <exception cref="SecurityFileException">The token file is unusable, or has a token of this name.</exception>
    public async Task<TokenChange> CreateAsync(NewToken token, bool inFile = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(token);
        token = token with { Token = token.Token ?? ApiToken.Create() };
        TokenEntry entry = Validate(token);
        Survey survey = await SurveyAsync(client, cancellationToken).ConfigureAwait(false);
        (TokenChange? created, _) = inFile
            ? default
            : await TryClusterAsync(survey, () => client.CreateTokenAsync(token, cancellationToken)).ConfigureAwait(false);
        if (created is not null)
        {
            return created;
        }

        TokenFile.Add(FilePath, entry);
        UnconfirmedNode[] unconfirmed = survey.RequiresTokens
            ? await ConfirmFileAsync(token.Token, inFile, cancellationToken).ConfigureAwait(false)
            : [];
        return new TokenChange
        {
            Name = entry.Name,
            Token = token.Token,
            Source = TokenDescription.InFile,
            Unconfirmed = unconfirmed,
        };
    }

    /// <summary>Creates a token, and saves it in a new file that only its owner can read.</summary>
    /// <param name="token">The token to create.</param>
    /// <param name="path">The path of the new file.</param>
    /// <param name="inFile">True to use the nodes' token file even if the cluster is available.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request is invalid or was rejected, or no leader responded in time.</exception>
    /// <exception cref="SecurityFileException">The new file cannot be created, or the token file is unusable.</exception>
    public async Task<TokenChange> CreateAndSaveAsync(
        NewToken token, string path, bool inFile = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(token);
        token = token with { Token = token.Token ?? ApiToken.Create() };
        try
        {
            // The file comes first, because a token that cannot be saved would be lost.
            DurableFile.Create(path, Encoding.ASCII.GetBytes(token.Token + "\n"), isSecret: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            string reason = File.Exists(path) ? "the file already exists" : $"cannot create the file: {error.Message}";
            throw new SecurityFileException(path, $"{reason}; no token was created. Specify another file", error);
        }

        try
        {
            return await CreateAsync(token, inFile, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is SecurityFileException or WiberApiException { MayBeStored: false })
        {
            File.Delete(path);
            throw;
        }
    }

    /// <summary>Lists the tokens.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    /// <exception cref="SecurityFileException">The token file is unusable.</exception>
    public async Task<TokenList> ListAsync(CancellationToken cancellationToken = default)
    {
        Survey survey = await SurveyAsync(client, cancellationToken).ConfigureAwait(false);
        (TokenList? list, WiberApiException? error) =
            await TryClusterAsync(survey, () => client.GetTokensAsync(cancellationToken)).ConfigureAwait(false);
        return list ?? new TokenList
        {
            Tokens = [.. TokenFile.Read(FilePath).Select(entry => entry.Describe(TokenDescription.InFile))],
            Unconfirmed = [.. config!.Nodes.Select(node => new UnconfirmedNode(node.Id, Explain(survey.ErrorOf(node) ?? error)))],
        };
    }

    /// <summary>Revokes a token, and removes it from the token file.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    /// <exception cref="SecurityFileException">
    /// The cluster is unavailable, and the token file is unusable or lacks the token.
    /// </exception>
    public async Task<TokenChange> RevokeAsync(string name, CancellationToken cancellationToken = default)
    {
        Survey survey = await SurveyAsync(client, cancellationToken).ConfigureAwait(false);
        TokenEntry? local = FindInFile(name);
        (TokenChange? revoked, WiberApiException? error) =
            await TryClusterAsync(survey, () => client.RevokeTokenAsync(name, local?.Hash, cancellationToken)).ConfigureAwait(false);
        if (revoked is not null)
        {
            EditIfWritable(local, entry => TokenFile.Remove(FilePath, entry.Name));
            return revoked;
        }

        if (local is null && survey.RequiresTokens)
        {
            // The token can only be in the cluster, so the obstacle to report is the cluster's.
            throw error ?? survey.Errors.Values.First(each => each?.Status is not null)!;
        }

        if (local is null && File.Exists(FilePath)
            && TokenFile.Read(FilePath).All(entry => entry.Name != name))
        {
            throw new SecurityFileException(
                FilePath,
                $"there is no token named \"{name}\" in this file; if it is stored in the cluster, start the nodes first");
        }

        bool isRotated = TokenFile.RemoveAndCheckRotated(FilePath, name);
        string obstacle = isRotated
            ? "the token was rotated, so it stays valid until you revoke it with an admin token and a majority"
            : "it has another token file, and the cluster is unavailable";
        return new TokenChange
        {
            Name = name,
            Source = TokenDescription.InFile,
            Unconfirmed =
            [
                .. config!.Nodes.Where(node => isRotated || !ReadsFile(node, survey)).Select(node => new UnconfirmedNode(
                    node.Id,
                    $"{obstacle}: {Explain(survey.ErrorOf(node) ?? error)}")),
            ],
        };
    }

    private static TokenEntry Validate(NewToken token)
    {
        try
        {
            return TokenEntry.Of(token);
        }
        catch (FormatException error)
        {
            throw new WiberApiException("invalid_argument", null, error.Message, error);
        }
    }

    private static string Explain(WiberApiException? error) => error?.Detail ?? "the cluster is unavailable";

    /// <summary>
    /// Whether a node runs from this folder, or will when this machine's cluster is started for the first time.
    /// </summary>
    private bool ReadsFile(NodeConfig node, Survey survey) =>
        (Directory.Exists(node.DataDirectory) && !LocalCluster.IsInstalledElsewhere(node))
        || (!survey.RequiresTokens && !config!.Nodes.Any(each => Directory.Exists(each.DataDirectory))
            && LocalCluster.IsLocal(node));

    /// <summary>Asks every node whether it accepts the token of a client.</summary>
    private async Task<Survey> SurveyAsync(WiberClient asker, CancellationToken cancellationToken)
    {
        if (config is not null && !asker.HasToken)
        {
            // Without a token and a token file there is nothing to try.
            _ = FilePath;
        }

        Uri[] nodes = [.. asker.NodeAddresses.Distinct()];
        WiberApiException?[] errors =
            await Task.WhenAll(nodes.Select(node => asker.CheckTokenAsync(node, cancellationToken))).ConfigureAwait(false);
        return new Survey(nodes.Zip(errors).ToDictionary(each => each.First, each => each.Second));
    }

    /// <summary>A token for recovery may be in the file of only one node. Returns false if no node accepts the caller's token.</summary>
    private bool PreferAccepting(Survey survey)
    {
        if (survey.Errors.FirstOrDefault(each => each.Value is null).Key is not { } accepting)
        {
            return false;
        }

        client.Prefer(accepting);
        return true;
    }

    /// <summary>Returns the result of a call, or no result if the token file is to be used instead.</summary>
    private async Task<(T? Result, WiberApiException? Error)> TryClusterAsync<T>(Survey survey, Func<Task<T>> call)
        where T : class
    {
        bool mayUseFile = MayUseFile(survey);
        if (!PreferAccepting(survey) && mayUseFile)
        {
            return default;
        }

        try
        {
            return (await call().ConfigureAwait(false), null);
        }
        catch (WiberApiException error) when (mayUseFile && error.Code is WiberErrorCodes.NoLeader or WiberErrorCodes.Forbidden)
        {
            return (null, error);
        }
    }

    /// <summary>
    /// Whether a node reads the token file or will get a copy of it. The file in a client's folder changes nothing.
    /// </summary>
    private bool MayUseFile(Survey survey)
    {
        if (config is not { Security.Tokens: { } path, Addresses: null } || (survey.RequiresTokens && !File.Exists(path)))
        {
            return false;
        }

        bool isBootstrap = !survey.RequiresTokens && File.Exists(path) && ApiToken.FromEnvironment(client.BaseDirectory, out _) is not null;
        return !client.HasToken || isBootstrap
            || config.Nodes.Any(node => LocalCluster.IsLocal(node) && !LocalCluster.IsInstalledElsewhere(node));
    }

    /// <summary>Returns the nodes that lack a new token.</summary>
    private async Task<UnconfirmedNode[]> ConfirmFileAsync(string token, bool onlyReaders, CancellationToken cancellationToken)
    {
        using WiberClient holder = client.WithToken(token);
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
            Survey survey = await SurveyAsync(holder, cancellationToken).ConfigureAwait(false);

            // A node that reads this file and is down has the token when it starts.
            NodeConfig[] open =
            [
                .. config!.Nodes.Where(node => survey.ErrorOf(node) is { } error
                    && (ReadsFile(node, survey) ? error.Status is not null : !onlyReaders)),
            ];
            if (open.Length == 0 || Stopwatch.GetElapsedTime(start) >= ReloadTimeout)
            {
                return [.. open.Select(node => new UnconfirmedNode(node.Id, Describe(node, survey.ErrorOf(node)!)))];
            }
        }

        string Describe(NodeConfig node, WiberApiException error) => error.Status is null || Directory.Exists(node.DataDirectory)
            ? error.Detail
            : $"it needs a copy of {FilePath}; with an admin token and a majority, tokens are stored in the cluster instead";
    }

    private TokenEntry? FindInFile(string name)
    {
        try
        {
            return config?.Security.Tokens is { } path ? TokenFile.Read(path).FirstOrDefault(entry => entry.Name == name) : null;
        }
        catch (SecurityFileException)
        {
            // A client needs no token file, and the nodes report the entries of their own.
            return null;
        }
    }

    private static void EditIfWritable(TokenEntry? local, Action<TokenEntry> edit)
    {
        try
        {
            if (local is not null)
            {
                edit(local);
            }
        }
        catch (SecurityFileException)
        {
            // The file may be read-only. The cluster's change overrides its entry.
        }
    }

    /// <summary>How each node responded to a token: null if it accepts it.</summary>
    private sealed record Survey(Dictionary<Uri, WiberApiException?> Errors)
    {
        /// <summary>Whether a running node is known to require tokens.</summary>
        public bool RequiresTokens => Errors.Values.Any(error => error is null or { Status: not null, Code: not WiberErrorCodes.TokensDisabled });

        public WiberApiException? ErrorOf(NodeConfig node) => Errors.GetValueOrDefault(node.ClientUri);
    }
}
