using System.Management.Automation;
using Wiber.Client.Security;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Security;

namespace Wiber.PowerShell.Tokens;

/// <summary>Copies the limits of a piped token, or of its CSV row, to a new token.</summary>
internal static class TokenTemplate
{
    /// <exception cref="CommandException">The copy would not have the same limits.</exception>
    public static NewToken Apply(PipelineInput input, NewToken token)
    {
        if (token.ExpiresAt is null && input.Find(nameof(WiberToken.ExpiresAt)) is not null)
        {
            object? expiry = Argument.Unwrap(input.Current!.Properties[nameof(WiberToken.ExpiresAt)].Value);
            token = InstantTransformationAttribute.TryRead(expiry, DateTimeOffset.UtcNow, out DateTimeOffset time)
                ? token with { ExpiresAt = time }
                : throw CommandException.InvalidArgument($"\"{expiry}\" is not a valid value for ExpiresAt", "Specify -ExpiresIn.", expiry);
        }

        if ((token.Topics ?? token.Groups ?? token.TransactionalIds) is not null)
        {
            return token;
        }

        if (input.Find(nameof(WiberToken.Rules)) is not { } rules)
        {
            // The output of New-WiberToken does not list the rules.
            return input.Find(nameof(WiberNewToken.Token)) is null ? token : throw CannotCopy(token);
        }

        try
        {
            TokenRights rights = TokenRights.Parse(string.Join(' ', LanguagePrimitives.ConvertTo<string[]>(rules)));
            token = token with
            {
                Topics = PatternsOf(rights, ResourceKind.Topic),
                Groups = PatternsOf(rights, ResourceKind.Group),
                TransactionalIds = PatternsOf(rights, ResourceKind.TransactionalId),
            };

            // Kafka's ACL requests can create rules that no role and patterns express, such as denials.
            return LanguagePrimitives.TryConvertTo(input.Find(nameof(WiberToken.Role)) ?? token.Role, out ApiRole role)
                && rights.Equals(TokenRights.Of(role, token.Topics, token.Groups, token.TransactionalIds))
                    ? token
                    : throw CannotCopy(token);
        }
        catch (FormatException)
        {
            throw CannotCopy(token);
        }
    }

    private static string[] PatternsOf(TokenRights rights, ResourceKind kind) =>
        [.. rights.Rules.Where(rule => rule.Kind == kind).Select(rule => rule.IsPrefix ? $"{rule.Name}*" : rule.Name).Distinct()];

    private static CommandException CannotCopy(NewToken token) => CommandException.InvalidArgument(
        $"cannot copy token \"{token.Name}\": its rules are missing, or differ from those of its role; specify -Topic or -Group",
        "Pipe the output of Get-WiberToken. Recreate custom rules with Kafka's ACL tools.",
        token.Name);
}
