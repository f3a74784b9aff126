using System.Management.Automation.Language;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Finds where a script block converts a date of the payload to text. PowerShell then drops its time zone and its ISO 8601
/// format, on which a block that was written for strings relies.
/// </summary>
internal sealed class DatesAsText(Ast block)
{
    private readonly MemberExpressionAst[] _converted =
        [.. block.FindAll(ast => IsInPayload(ast) && IsConverted(ast), searchNestedScriptBlocks: true)
            .Cast<MemberExpressionAst>()];

    /// <summary>Returns a warning, or null if no converted value of the message is a date.</summary>
    public string? Describe(Message message) =>
        _converted.Length > 0 && message.FindHeader(PayloadTypes.Header) is { } types
        && Array.Find(_converted, member => IsDate(member, types)) is { } date
            ? Describe(date)
            : null;

    /// <summary>Returns a warning if a script converts the parameter that receives a date to text, or else null.</summary>
    public static string? DescribeParameter(Ast script, string name) =>
        FindConversion(script, name, after: 0) is { } date ? Describe(date) : null;

    private static string Describe(Ast date) =>
        $"{date} is a date, which PowerShell converts to text without its time zone. For ISO 8601, use {date}.ToString().";

    private static bool IsPayload(MemberExpressionAst member) =>
        $"{member.Member}".Equals("Payload", StringComparison.OrdinalIgnoreCase);

    private static bool IsInPayload(Ast ast) =>
        ast is MemberExpressionAst member and not InvokeMemberExpressionAst
            && (IsPayload(member) || IsInPayload(member.Expression));

    private static bool IsConverted(Ast ast) => ast.Parent switch
    {
        CommandExpressionAst or PipelineAst { PipelineElements.Count: 1 } or StatementBlockAst or SubExpressionAst
            or ParenExpressionAst => IsConverted(ast.Parent),
        ExpandableStringExpressionAst => true,
        ConvertExpressionAst cast => cast.StaticType == typeof(string),
        InvokeMemberExpressionAst { Static: true } call => $"{call.Member}".Contains("Parse", StringComparison.OrdinalIgnoreCase),
        BinaryExpressionAst { Operator: TokenKind.Plus } sum => sum.Left.StaticType == typeof(string),
        CommandAst command => "Join-Path".Equals(command.GetCommandName(), StringComparison.OrdinalIgnoreCase),
        AssignmentStatementAst { Left: VariableExpressionAst variable } assignment when assignment.Right == ast =>
            FindConversion(FindScope(assignment), variable.VariablePath.UserPath, assignment.Extent.EndOffset) is not null,
        _ => false,
    };

    private static Ast FindScope(Ast ast) => ast is ScriptBlockAst ? ast : FindScope(ast.Parent);

    /// <summary>It searches only after an offset, so that it cannot follow assignments in a circle.</summary>
    private static Ast? FindConversion(Ast scope, string name, int after) => scope.Find(
        ast => ast is VariableExpressionAst variable && ast.Extent.StartOffset >= after
            && variable.VariablePath.UserPath.Equals(name, StringComparison.OrdinalIgnoreCase) && IsConverted(ast),
        searchNestedScriptBlocks: true);

    private static bool IsDate(MemberExpressionAst member, string types) => IsPayload(member)
        ? types.StartsWith("\"Date", StringComparison.Ordinal)
        : types.Contains($"\"{member.Member}\":\"Date", StringComparison.OrdinalIgnoreCase);
}
