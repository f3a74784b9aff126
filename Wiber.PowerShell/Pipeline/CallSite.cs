using System.Management.Automation;
using System.Management.Automation.Language;
using System.Runtime.CompilerServices;

namespace Wiber.PowerShell.Pipeline;

/// <summary>Inspects the script around the call of a cmdlet.</summary>
internal static class CallSite
{
    /// <summary>The result for each call, so that a cmdlet in a loop parses its script once.</summary>
    private static readonly ConditionalWeakTable<IScriptExtent, Ast?> Loops = [];

    /// <summary>Finds a loop over the cmdlet's output that starts only after the cmdlet has ended.</summary>
    /// <returns>The loop, or null if there is none or the engine has other internals.</returns>
    public static Ast? FindLoop(InvocationInfo invocation) =>
        DownstreamCommands.Read(invocation, "ScriptPosition") is IScriptExtent call ? Loops.GetValue(call, FindLoop) : null;

    private static Ast? FindLoop(IScriptExtent call)
    {
        ScriptBlockAst script = Parser.ParseInput(call.StartScriptPosition.GetFullScript() ?? "", out _, out _);
        Ast? command = script.Find(ast => ast is CommandAst && ast.Extent.StartOffset == call.StartOffset, searchNestedScriptBlocks: true);
        return command?.Parent is PipelineAst pipeline ? FindLoopOver(pipeline) : null;
    }

    private static Ast? FindLoopOver(Ast value) => value.Parent switch
    {
        ForEachStatementAst loop => loop.Condition == value ? loop : null,
        InvokeMemberExpressionAst call when IsForEach(call.Member.Extent.Text) => call,
        PipelineAst pipeline when pipeline.PipelineElements.OfType<CommandAst>().Any(each => IsForEach(each.GetCommandName())
            || each.CommandElements.Any(ast => (ast as CommandParameterAst)?.ParameterName.ToUpperInvariant() == "WHATIF")) => pipeline,
        AssignmentStatementAst assignment => FindNextReads(assignment).Select(FindLoopOver).FirstOrDefault(loop => loop is not null),
        PipelineAst or CommandExpressionAst or ParenExpressionAst or ArrayExpressionAst or SubExpressionAst or StatementBlockAst
            or MemberExpressionAst or ConvertExpressionAst => FindLoopOver(value.Parent),
        _ => null,
    };

    /// <summary>Returns the uses of the assigned variable, up to its next assignment.</summary>
    private static IEnumerable<Ast> FindNextReads(AssignmentStatementAst assignment) =>
        ((assignment.Left as ConvertExpressionAst)?.Child ?? assignment.Left) is VariableExpressionAst variable
            ? assignment.Parent
                .FindAll(
                    ast => ast is VariableExpressionAst use
                        && use.Extent.StartOffset >= assignment.Extent.EndOffset
                        && use.VariablePath.UserPath.Equals(variable.VariablePath.UserPath, StringComparison.OrdinalIgnoreCase),
                    searchNestedScriptBlocks: false)
                .TakeWhile(use => use.Parent is not AssignmentStatementAst)
            : [];

    private static bool IsForEach(string? name) => name?.ToUpperInvariant() is "FOREACH" or "FOREACH-OBJECT" or "%";
}
