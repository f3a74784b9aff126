using System.Management.Automation;
using System.Management.Automation.Language;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Handlers;

/// <summary>A handler's script block, rewritten to run in another runspace, and the session variables that it captures.</summary>
internal sealed class HandlerSource
{
    private readonly PSVariableIntrinsics _session;
    private readonly Dictionary<string, object?> _variables = new(StringComparer.OrdinalIgnoreCase);
    private readonly SortedSet<string> _undefined = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="block">The script block. It is parsed again, because it is bound to the session's runspace.</param>
    /// <param name="session">The variables of the registering session.</param>
    public HandlerSource(ScriptBlock block, PSVariableIntrinsics session)
    {
        _session = session;
        Block = Parser.ParseInput(AssignMessage(block.ToString()), block.File, out _, out _).GetScriptBlock();
        foreach (UsingExpressionAst expression in FindUsing(Block.Ast))
        {
            Capture(expression);
        }
    }

    /// <summary>The rewritten block. Its caller must define <c>$wiberMessage</c>.</summary>
    public ScriptBlock Block { get; }

    public UsingValues Using { get; } = [];

    /// <summary>The variables to define in the block's runspace.</summary>
    public IReadOnlyDictionary<string, object?> Variables => _variables;

    /// <summary>The <c>$using:</c> variables that the session does not have.</summary>
    public IReadOnlyCollection<string> Undefined => _undefined;

    /// <summary>
    /// An inherited <c>$_</c> is null in a <c>process</c> block, and after a <c>switch</c> or <c>catch</c>, which restore only the
    /// local value. <c>$input</c> is never inherited.
    /// </summary>
    private static string AssignMessage(string text)
    {
        ScriptBlockAst ast = Parser.ParseInput(text, out _, out _);
        bool readsInput = ast.Find(IsInput, searchNestedScriptBlocks: false) is not null;
        string assignments = "$_ = $wiberMessage; " + (readsInput ? "$input = @($_).GetEnumerator(); " : "");
        return ((NamedBlockAst?[])[ast.BeginBlock, ast.ProcessBlock, ast.EndBlock])
            .Select(named => named?.Statements.FirstOrDefault()?.Extent.StartOffset)
            .OfType<int>()
            .OrderDescending()
            .Aggregate(text, (result, start) => result.Insert(start, assignments));
    }

    private static bool IsInput(Ast ast) =>
        ast is VariableExpressionAst variable && variable.VariablePath.UserPath.Equals("input", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether an expression is in an inner script block, which a command may run in yet another runspace.</summary>
    private static bool IsNested(Ast ast) =>
        ast.Parent is { } parent && (parent is ScriptBlockAst { Parent: not null } || IsNested(parent));

    private static IEnumerable<UsingExpressionAst> FindUsing(Ast script) =>
        script.FindAll(ast => ast is UsingExpressionAst, searchNestedScriptBlocks: true).Cast<UsingExpressionAst>();

    private void Capture(UsingExpressionAst expression)
    {
        VariablePath path = UsingExpressionAst.ExtractUsingVariable(expression).VariablePath;
        object? value = _session.GetValue(path.UserPath);
        Using.Capture(expression, value);
        bool isNested = IsNested(expression);
        if (isNested)
        {
            CaptureUnderOwnName(path);
        }

        if (path.IsVariable && _session.Get(path.UserPath) is null && !(isNested && HasOwnVariable(path.UserPath)))
        {
            _undefined.Add(path.UserPath);
        }

        // As in ForEach-Object -Parallel $using:work.
        foreach (UsingExpressionAst inner in Argument.Base(value) is ScriptBlock block ? FindUsing(block.Ast) : [])
        {
            CaptureUnderOwnName(UsingExpressionAst.ExtractUsingVariable(inner).VariablePath);
        }
    }

    private bool HasOwnVariable(string name) => Block.Ast.Find(
        ast => ast is VariableExpressionAst variable
            && variable.VariablePath.UserPath.Equals(name, StringComparison.OrdinalIgnoreCase)
            && !variable.Extent.Text.Contains("using:", StringComparison.OrdinalIgnoreCase),
        searchNestedScriptBlocks: true) is not null;

    /// <summary>The nested command then finds the block's variable of that name, or else the session's.</summary>
    private void CaptureUnderOwnName(VariablePath path)
    {
        if (path.IsVariable && _session.Get(path.UserPath) is { } variable)
        {
            _variables[variable.Name] = variable.Value;
        }
    }
}
