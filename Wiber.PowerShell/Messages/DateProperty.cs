using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using System.Runtime.CompilerServices;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// A date in a received payload. It returns its text to a statement that passes it to <c>[datetime]::Parse</c> or a similar method.
/// PowerShell would convert the date to 03/04/2026, which most cultures parse as April 3, and it has no hook for that conversion.
/// </summary>
internal sealed class DateProperty(string name, object? value) : PSNoteProperty(name, value)
{
    /// <summary>For the text of each script, the properties that it reads in order to parse them.</summary>
    private static readonly ConditionalWeakTable<string, MemberExpressionAst[]> ParsedProperties = [];

    public override object? Value
    {
        get => Read(Name, base.Value);
        set => base.Value = value;
    }

    public static bool IsDate(object? value) => value is PSObject { BaseObject: DateTime or DateTimeOffset or DateOnly };

    /// <summary>Returns the value of a property, or its text if it is a received date that the running statement parses.</summary>
    public static object? Read(string name, object? value) => IsDate(value) && IsParsedNow(name) ? SentText.Find(value) ?? value : value;

    public override PSMemberInfo Copy() => new DateProperty(Name, base.Value);

    private static bool IsParsedNow(string name)
    {
        IScriptExtent? statement = Runspace.DefaultRunspace?.Debugger?.GetCallStack().FirstOrDefault()?.Position;
        if (statement?.StartScriptPosition.GetFullScript() is not { } script)
        {
            return false;
        }

        // The extent of a pipeline also contains the statements of its script blocks.
        return Array.Exists(ParsedProperties.GetValue(script, FindParsedProperties), read =>
            HasName(read, name) && Contains(statement, read.Extent) && Contains(FindBlock(read).Extent, statement));
    }

    private static MemberExpressionAst[] FindParsedProperties(string script)
    {
        if (!script.Contains("Parse", StringComparison.OrdinalIgnoreCase))
        {
            return [];
        }

        ScriptBlockAst root = Parser.ParseInput(script, out _, out _);
        Ast[] arguments = [.. root.FindAll(IsDateParser, true).SelectMany(call => FindSources(((InvokeMemberExpressionAst)call).Arguments[0]))];
        HashSet<string> variables = new(arguments.OfType<VariableExpressionAst>().Select(NameOf), StringComparer.OrdinalIgnoreCase);
        IEnumerable<Ast> assigned = root.FindAll(each => each is AssignmentStatementAst, true).Cast<AssignmentStatementAst>()
            .Where(assignment => FindSources(assignment.Left).OfType<VariableExpressionAst>().Select(NameOf).Any(variables.Contains))
            .SelectMany(assignment => FindSources(assignment.Right));
        return [.. arguments.Concat(assigned).OfType<MemberExpressionAst>()];
    }

    private static bool IsDateParser(Ast ast) =>
        ast is InvokeMemberExpressionAst { Expression: TypeExpressionAst owner, Arguments.Count: > 0 } call
        && call.Member.Extent.Text.Contains("Parse", StringComparison.OrdinalIgnoreCase)
        && owner.TypeName.GetReflectionType()?.Name is nameof(DateTime) or nameof(DateTimeOffset) or nameof(DateOnly);

    /// <summary>Removes parentheses, quotes and casts to string from an expression.</summary>
    private static IEnumerable<Ast> FindSources(Ast ast) => ast switch
    {
        PipelineAst pipeline when pipeline.GetPureExpression() is { } expression => FindSources(expression),
        CommandExpressionAst command => FindSources(command.Expression),
        ParenExpressionAst parentheses => FindSources(parentheses.Pipeline),
        SubExpressionAst inner => inner.SubExpression.Statements.SelectMany(FindSources),
        ExpandableStringExpressionAst text => text.NestedExpressions.SelectMany(FindSources),
        ConvertExpressionAst cast when cast.StaticType == typeof(string) => FindSources(cast.Child),
        _ => [ast],
    };

    private static string NameOf(VariableExpressionAst variable) => variable.VariablePath.UserPath;

    private static bool HasName(MemberExpressionAst read, string name) =>
        read.Member is StringConstantExpressionAst constant && constant.Value.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static Ast FindBlock(Ast ast) => ast is ScriptBlockAst ? ast : FindBlock(ast.Parent);

    private static bool Contains(IScriptExtent outer, IScriptExtent inner) => outer.StartOffset <= inner.StartOffset && inner.EndOffset <= outer.EndOffset;
}
