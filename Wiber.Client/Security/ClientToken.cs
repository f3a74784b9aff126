using System.Net.Http.Headers;
using Wiber.Client.Configuration;
using Wiber.Client.Transport;
using Wiber.Protocol.Security;

namespace Wiber.Client.Security;

/// <summary>The API token that a client sends.</summary>
/// <param name="token">The token; null or empty for none.</param>
/// <param name="path">The file from which it was read, or null.</param>
internal sealed class ClientToken(string? token, string? path = null)
{
    private readonly RenewableFile<string>? _file = path is null || token is null ? null : new(path, token, ApiToken.ReadFile);
    private volatile bool _hasWorked;

    public string? Value => _file?.Value ?? token;

    /// <summary>Whether the token is from the environment, which does not specify its cluster.</summary>
    public bool IsInherited { get; private init; }

    public AuthenticationHeaderValue? Header => Value is { Length: > 0 } value ? new("Bearer", value) : null;

    /// <summary>Takes the token from the options, the environment or login.token, in this order.</summary>
    /// <exception cref="SecurityFileException">The token file is unusable.</exception>
    public static ClientToken Find(WiberClientOptions options, ClusterConfig? config) =>
        options.Token is { } own ? new(own, options.TokenPath)
        : ApiToken.FromEnvironment(options.BaseDirectory, out string? file) is { } inherited ? new(inherited, file) { IsInherited = true }
        : ClientLogin.Find(config) is { } login ? new(login, ClientLogin.PathOf(config!))
        : new(null);

    /// <summary>Marks a rejection that a rotation can explain. A file that has never worked is a configuration error.</summary>
    public void Note(Attempt attempt, bool mayWait)
    {
        if (attempt.Error is { Code: WiberErrorCodes.Unauthorized } rejection)
        {
            rejection.AwaitsSecret = mayWait && _hasWorked && _file is not null;
        }
        else if (attempt.Outcome is AttemptOutcome.Answered or AttemptOutcome.Refused)
        {
            _hasWorked = true;
        }
    }

    /// <summary>Rereads the token file, and returns whether it has another token than the one that a failed request carried.</summary>
    public bool TryRenew(string? sent) => _file is not null && _file.Reload() != sent;
}
