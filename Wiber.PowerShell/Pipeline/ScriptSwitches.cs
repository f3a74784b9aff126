using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Finds -WhatIf or -Confirm in the text of a script block. PowerShell does not report whether a command in it skipped its work.
/// </summary>
internal static class ScriptSwitches
{
    public const string WhatIf = "WhatIf";
    public const string Confirm = "Confirm";

    /// <summary>Returns the value of a switch of the cmdlet itself, or null if it is not specified.</summary>
    public static bool? ReadOwn(PSCmdlet cmdlet, string name) =>
        cmdlet.MyInvocation.BoundParameters.TryGetValue(name, out object? value) ? LanguagePrimitives.IsTrue(value) : null;

    /// <summary>
    /// Returns the commands that have the switch in every call. If only some calls have it, a condition chooses between them.
    /// </summary>
    /// <param name="script">The script block.</param>
    /// <param name="name">The switch.</param>
    /// <param name="cmdlet">Provides the variables for a form such as <c>-WhatIf:$dryRun</c>.</param>
    public static IEnumerable<string> FindCommands(Ast script, string name, PSCmdlet cmdlet) =>
        script.FindAll(ast => ast is CommandAst, searchNestedScriptBlocks: true)
            .Cast<CommandAst>()
            .GroupBy(call => call.CommandElements[0].Extent.Text, StringComparer.OrdinalIgnoreCase)
            .Where(calls => calls.All(call => call.CommandElements.Any(element => Sets(element, name, cmdlet))))
            .Select(calls => calls.Key);

    private static bool Sets(CommandElementAst element, string name, PSCmdlet cmdlet) => element switch
    {
        CommandParameterAst parameter => parameter.ParameterName.Equals(name, StringComparison.OrdinalIgnoreCase)
            && (parameter.Argument is null || LanguagePrimitives.IsTrue(Evaluate(parameter.Argument, cmdlet))),
        VariableExpressionAst { Splatted: true } splat =>
            Evaluate(splat, cmdlet) is IDictionary table && LanguagePrimitives.IsTrue(table[name]),
        _ => false,
    };

    /// <summary>Returns null for an expression that could have side effects.</summary>
    private static object? Evaluate(Ast? expression, PSCmdlet cmdlet) => expression switch
    {
        VariableExpressionAst variable => cmdlet.GetVariableValue(variable.VariablePath.UserPath),
        UsingExpressionAst captured => Evaluate(captured.SubExpression, cmdlet),
        ParenExpressionAst inner => Evaluate(inner.Pipeline.GetPureExpression(), cmdlet),
        UnaryExpressionAst { TokenKind: TokenKind.Not or TokenKind.Exclaim } negation when Evaluate(negation.Child, cmdlet) is { } value =>
            !LanguagePrimitives.IsTrue(value),
        _ => null,
    };
}
