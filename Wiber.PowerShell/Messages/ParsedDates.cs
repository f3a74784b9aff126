using System.Collections;
using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using System.Runtime.CompilerServices;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Finds a received date that a script would change by passing it to <c>[datetime]::Parse</c>. PowerShell converts the date to
/// 03/04/2026 for that call, which most cultures read as April 3. The conversion has no hook, so only the script's text shows it.
/// </summary>
internal static class ParsedDates
{
    /// <summary>For the text of each script, the names of the properties and parameters that it parses as dates.</summary>
    private static readonly ConditionalWeakTable<string, HashSet<string>> NamesByScript = [];

    /// <summary>The text of the script that the calling thread is running, or null.</summary>
    public static string? RunningScript =>
        Runspace.DefaultRunspace?.Debugger?.GetCallStack().FirstOrDefault()?.Position?.StartScriptPosition.GetFullScript();

    /// <summary>Returns the error for a payload with such a date, or null.</summary>
    public static string? FindProblem(object? payload, string? script)
    {
        if (script is null || NamesByScript.GetValue(script, FindParsedNames) is not { Count: > 0 } names)
        {
            return null;
        }

        return FindChanged(nameof(WiberMessage.Payload), payload, names) is not { } name
            ? null
            : $"{name} is already a date, and the script would change it by parsing it; remove the call of Parse, or pass "
                + $"{name}.ToString() to it";
    }

    private static string? FindChanged(string name, object? value, HashSet<string> names)
    {
        IEnumerable<string?> found = Argument.Base(value) switch
        {
            DateTime or DateTimeOffset or DateOnly => names.Contains(name) && !SurvivesParsing(Argument.Base(value)!) ? [name] : [],
            IDictionary table => table.Keys.Cast<string>().Select(key => FindChanged(key, table[key], names)),
            object?[] items => items.Select(item => FindChanged(name, item, names)),
            JsonPayload or PSCustomObject => PSObject.AsPSObject(value).Properties.Select(each => FindChanged(each.Name, each.Value, names)),
            _ => [],
        };
        return found.FirstOrDefault(each => each is not null);
    }

    private static bool SurvivesParsing(object date) =>
        DateTime.TryParse(Convert.ToString(date, CultureInfo.InvariantCulture), CultureInfo.CurrentCulture, out DateTime parsed)
        && parsed == date switch
        {
            DateTimeOffset zoned => zoned.LocalDateTime,
            DateOnly day => day.ToDateTime(TimeOnly.MinValue),
            _ => (DateTime)date,
        };

    private static HashSet<string> FindParsedNames(string script)
    {
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        if (script.Contains("Parse", StringComparison.OrdinalIgnoreCase))
        {
            ScriptBlockAst root = Parser.ParseInput(script, out _, out _);
            foreach (InvokeMemberExpressionAst call in root.FindAll(IsDateParser, true).Cast<InvokeMemberExpressionAst>())
            {
                names.UnionWith(FindNames(call.Arguments[0], root));
            }
        }

        return names;
    }

    private static bool IsDateParser(Ast ast) =>
        ast is InvokeMemberExpressionAst { Expression: TypeExpressionAst owner, Arguments.Count: > 0 } call
        && call.Member.Extent.Text.ToUpperInvariant() is "PARSE" or "TRYPARSE" or "PARSEEXACT" or "TRYPARSEEXACT"
        && owner.TypeName.GetReflectionType()?.Name is nameof(DateTime) or nameof(DateTimeOffset) or nameof(DateOnly);

    /// <summary>Returns the names of the properties whose value an expression can have. The result of a method is not one.</summary>
    /// <param name="ast">The expression.</param>
    /// <param name="root">The script, or null to follow no further variable.</param>
    private static IEnumerable<string> FindNames(Ast ast, ScriptBlockAst? root) => ast switch
    {
        InvokeMemberExpressionAst => [],
        MemberExpressionAst { Member: StringConstantExpressionAst name } => [name.Value],
        VariableExpressionAst variable when root is not null => FindNamesOfVariable(variable, root),
        CommandAst command => command.CommandElements.Skip(1).OfType<StringConstantExpressionAst>().Select(word => word.Value),
        PipelineAst pipeline => FindNames(pipeline.PipelineElements[^1], root),
        CommandExpressionAst command => FindNames(command.Expression, root),
        IndexExpressionAst { Index: StringConstantExpressionAst key } => [key.Value],
        IndexExpressionAst item => FindNames(item.Target, root),
        ParenExpressionAst parentheses => FindNames(parentheses.Pipeline, root),
        ConvertExpressionAst cast => FindNames(cast.Child, root),
        SubExpressionAst inner => inner.SubExpression.Statements.SelectMany(each => FindNames(each, root)),
        ExpandableStringExpressionAst text => text.NestedExpressions.SelectMany(each => FindNames(each, root)),
        _ => [],
    };

    private static IEnumerable<string> FindNamesOfVariable(VariableExpressionAst variable, ScriptBlockAst root)
    {
        string name = variable.VariablePath.UserPath;
        bool IsSame(Ast? other) => other is ConvertExpressionAst cast
            ? IsSame(cast.Child)
            : name.Equals((other as VariableExpressionAst)?.VariablePath.UserPath, StringComparison.OrdinalIgnoreCase);

        // $_ is the output of the command before the one that has the block.
        IEnumerable<Ast> sources = root.FindAll(_ => true, true).SelectMany<Ast, Ast>(ast => ast switch
        {
            AssignmentStatementAst assignment when IsSame(assignment.Left) => [assignment.Right],
            ForEachStatementAst loop when IsSame(loop.Variable) => [loop.Condition],
            PipelineAst { PipelineElements: var stages } when name == "_" =>
                stages.Zip(stages.Skip(1)).Where(pair => pair.Second.Find(each => each == variable, true) is not null).Select(pair => pair.First),
            _ => [],
        });

        // A parameter usually has the name of its property. A [string] parameter of a script file receives the sent text.
        bool isParameter = root.Find(ast => ast is ParameterAst parameter && IsSame(parameter.Name)
            && !(parameter.Parent == root.ParamBlock && parameter.StaticType == typeof(string)), true) is not null;
        return sources.SelectMany(source => FindNames(source, root: null)).Concat(isParameter ? [name] : []);
    }
}
