using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Tokens;

/// <summary>The errors of logins and of token management.</summary>
internal static class TokenProblems
{
    public static Problem Ended(string reason, bool hasSuccessor) => new(
        StatusCodes.Status401Unauthorized,
        WiberErrorCodes.Unauthorized,
        $"API {reason}; {(hasSuccessor ? "use the current secret of this name" : "create a new one with `wiber token create`")}");

    public static Problem NotLoaded() => Problem.NotReady(
        "this node cannot verify the API token until it reaches a majority of the nodes; retry, "
        + "or use an admin token from the node's token file (`wiber token create NAME --role admin --in-file`)");

    public static Problem Disabled() => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TokensDisabled,
        "this node does not require tokens; set [security] tokens = \"api-tokens\" in cluster.toml and restart it");

    public static Problem Reused() => Problem.InvalidArgument("this token has been used before; generate a new one");

    public static Problem Contended(string name) => Problem.Overloaded() with { Detail = $"token \"{name}\" is being changed by others; retry" };

    public static Problem Exists(string name) => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TokenExists,
        $"a token named \"{name}\" already exists; rotate or revoke it, or choose another name");

    public static Problem Unknown(string name) => new(
        StatusCodes.Status404NotFound,
        WiberErrorCodes.UnknownToken,
        $"there is no token named \"{name}\"; run `wiber token list` to see the names");

    public static Problem TooMany() => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TooManyTokens,
        $"the cluster has reached its limit of {TokenState.TokensMax} tokens, {TokenState.TokenBytesMax >> 20} MiB of rules or "
        + $"{TokenState.RevokedOfFilesMax} revoked tokens of files; revoke unused and expired tokens");

    public static Problem LeaderSilent() => new(
        StatusCodes.Status504GatewayTimeout,
        WiberErrorCodes.OutcomeUnknown,
        "the leader did not respond, so the change may or may not be stored; repeat the request");
}
