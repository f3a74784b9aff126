using System.CommandLine;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber token</c>: makes, lists and revokes tokens of the API.</summary>
internal static class TokenVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("token", "Create, list and revoke API tokens.", """
            Edits the token file specified by [security] tokens in cluster.toml. Nodes pick up changes within a second or two. Nodes
            on other machines need a copy of the file. Roles: read, write (publish, and consume in groups), admin (everything).

            Examples:
              export WIBER_TOKEN=$(wiber token create me --role admin)
              wiber token create sensors --role write > sensors.token
              wiber token list
              wiber token revoke sensors
            """);
        verb.Subcommands.Add(CreateCreate(runner));
        verb.Subcommands.Add(CreateList(runner));
        verb.Subcommands.Add(CreateRevoke(runner));
        return verb;
    }

    private static Verb CreateCreate(CommandRunner runner)
    {
        var verb = new Verb("create", "Create a token and print it.", """
            The token is printed once and cannot be recovered, because the token file stores only its SHA-256 hash.
            With --json: {"name", "role", "token"}.

            Examples:
              export WIBER_TOKEN=$(wiber token create me --role admin)
            """);
        Argument<string> name = NameArgument("The token name, which identifies it in the token list and in logs.");
        var role = new Option<ApiRole>("--role")
        {
            Description = "The role: read, write (publish, and consume in groups) or admin (everything).",
            HelpName = "read|write|admin",
            Required = true,
        };
        verb.Arguments.Add(name);
        verb.Options.Add(role);
        runner.Bind(verb, context =>
        {
            string who = context.Arguments.GetRequiredValue(name);
            ApiRole what = context.Arguments.GetRequiredValue(role);
            string token = TokenFile.Add(PathOf(context), who, what);
            context.Output.WriteLine(
                context.IsJson ? JsonLine.Of(new NewTokenDocument(who, TokenFile.NameOf(what), token)) : token);
            context.Error.WriteLine(
                $"created token {who} with role {TokenFile.NameOf(what)}; save it now, because it cannot be shown again");
            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    private static Verb CreateList(CommandRunner runner)
    {
        var verb = new Verb("list", "List the names and roles of all tokens.", """
            With --json: {"tokens": [{"name", "role"}]}.

            Examples:
              wiber token list
            """);
        runner.Bind(verb, context =>
        {
            IReadOnlyList<TokenEntry> tokens = TokenFile.Read(PathOf(context));
            IEnumerable<string> lines = context.IsJson
                ? [JsonLine.Of(new TokensDocument(
                    [.. tokens.Select(token => new TokenDocument(token.Name, TokenFile.NameOf(token.Role)))]))]
                : tokens.Select(token => $"{TokenFile.NameOf(token.Role),-5}  {token.Name}");
            foreach (string line in lines)
            {
                context.Output.WriteLine(line);
            }

            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    private static Verb CreateRevoke(CommandRunner runner)
    {
        var verb = new Verb("revoke", "Revoke a token.", """
            Within a second or two, nodes reject the token and close the streams that use it. With --json: {"name"}.

            Examples:
              wiber token revoke sensors
            """);
        Argument<string> name = NameArgument("The token name.");
        verb.Arguments.Add(name);
        runner.Bind(verb, context =>
        {
            string who = context.Arguments.GetRequiredValue(name);
            TokenFile.Remove(PathOf(context), who);
            context.Output.WriteLine(
                context.IsJson ? JsonLine.Of(new RevokedTokenDocument(who)) : $"revoked token {who}");
            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    private static Argument<string> NameArgument(string description) => new("NAME") { Description = description };

    /// <summary>The file that cluster.toml names.</summary>
    /// <exception cref="CommandException">It names none.</exception>
    private static string PathOf(CommandContext context)
    {
        ClusterConfig config = context.LoadConfig();
        return config.Security.Tokens ?? throw new CommandException(
            ExitCode.Usage,
            $"{config.FilePath} does not specify a token file, so the API does not require authentication; to enable tokens, add:\n\n"
            + "[security]\ntokens = \"api-tokens\"");
    }
}
