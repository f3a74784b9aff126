using System.Management.Automation.Language;
using Wiber.Client.Api;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Finds a script that reads a property of a payload whose sender did not declare it as JSON. The payload is then a string, and
/// PowerShell would return null without an error.
/// </summary>
internal sealed class PayloadAccess(IEnumerable<Ast> scripts)
{
    private readonly string? _property = scripts
        .SelectMany(script => script.FindAll(node => node is MemberExpressionAst and not InvokeMemberExpressionAst, searchNestedScriptBlocks: true))
        .Cast<MemberExpressionAst>()
        .Where(access => "Payload".Equals(NameOf(access.Expression), StringComparison.OrdinalIgnoreCase))
        .Select(NameOf)
        .FirstOrDefault(name => name?.ToUpperInvariant() is not (null or "LENGTH" or "COUNT" or "PSOBJECT"));

    /// <summary>Returns the error for a message that is read without -AsJson, or null.</summary>
    public string? FindProblem(Message message)
    {
        if (_property is null || message.IsPayloadNull || !PayloadForm.IsText(message.DeclaredType))
        {
            return null;
        }

        bool isJson = message.GetText().AsSpan().TrimStart() is ['{' or '[', ..] && PayloadForm.Fits("application/json", message.GetBytes());
        return isJson
            ? $"the script reads Payload.{_property}, but the payload is text, because its sender did not declare JSON; add -AsJson, "
                + "or send it with the content type application/json"
            : null;
    }

    private static string? NameOf(Ast expression) => ((expression as MemberExpressionAst)?.Member as StringConstantExpressionAst)?.Value;
}
