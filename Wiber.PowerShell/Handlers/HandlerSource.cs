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

        // Errors then have the line numbers of the block's file.
        string padding = new('\n', Math.Max(0, ((block.Ast as FunctionDefinitionAst)?.Body ?? block.Ast).Extent.StartLineNumber - 1));
        Block = Parser.ParseInput(padding + CaptureUsing(AssignMessage(block.ToString())), block.File, out _, out _).GetScriptBlock();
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

    /// <summary>Whether an expression is in an argument of a command that can run it in another runspace.</summary>
    private static bool IsInRemoting(Ast ast) =>
        ast.Parent is { } parent && ((parent is CommandAst command && IsRemoting(command)) || IsInRemoting(parent));

    private static bool IsRemoting(CommandAst command) => command.GetCommandName()?.Split('\\')[^1].ToUpperInvariant() switch
    {
        "START-JOB" or "SAJB" or "START-THREADJOB" or "REGISTER-WIBERHANDLER" or "INVOKE-COMMAND" or "ICM" => true,
        "FOREACH-OBJECT" or "FOREACH" or "%" =>
            command.CommandElements.Any(each => each.Extent.Text.StartsWith("-Pa", StringComparison.OrdinalIgnoreCase)),
        _ => false,
    };

    private static bool CreatesModule(Ast ast) =>
        ast is StringConstantExpressionAst name && name.Value.ToUpperInvariant() is "GETNEWCLOSURE" or "NEW-MODULE";

    private static bool HasOwnVariable(Ast script, string name) => script.Find(
        ast => ast is VariableExpressionAst variable
            && variable.VariablePath.UserPath.Equals(name, StringComparison.OrdinalIgnoreCase)
            && !variable.Extent.Text.Contains("using:", StringComparison.OrdinalIgnoreCase),
        searchNestedScriptBlocks: true) is not null;

    /// <summary>Replaces each <c>$using:name</c> with a captured variable, unless it may run elsewhere.</summary>
    private string CaptureUsing(string text)
    {
        ScriptBlockAst script = Parser.ParseInput(text, out _, out _);

        // In the scope of a module, such as a closure's, PowerShell throws when it looks for the table of values.
        bool hasModule = script.Find(CreatesModule, searchNestedScriptBlocks: true) is not null;
        foreach (UsingExpressionAst expression in FindUsing(script).OrderByDescending(each => each.Extent.StartOffset))
        {
            VariableExpressionAst variable = UsingExpressionAst.ExtractUsingVariable(expression);
            VariablePath path = variable.VariablePath;
            object? value = _session.GetValue(path.UserPath);
            bool mayRunElsewhere = IsNested(expression) && (!hasModule || IsInRemoting(expression));
            if (mayRunElsewhere)
            {
                Using.Capture(expression, value);
                CaptureUnderOwnName(path);
            }
            else
            {
                // The block's own variables cannot hide a generated name.
                string name = $"wiberUsing{_variables.Count}";
                _variables[name] = value;
                string reference = variable.Splatted ? $"@{name}" : $"${{{name}}}";
                text = text.Remove(variable.Extent.StartOffset, variable.Extent.Text.Length).Insert(variable.Extent.StartOffset, reference);
            }

            if (path.IsVariable && _session.Get(path.UserPath) is null && !(mayRunElsewhere && HasOwnVariable(script, path.UserPath)))
            {
                _undefined.Add(path.UserPath);
            }

            CaptureForBlock(value);
        }

        return text;
    }

    private void CaptureForBlock(object? value)
    {
        // As in ForEach-Object -Parallel $using:work.
        foreach (UsingExpressionAst inner in Argument.Base(value) is ScriptBlock block ? FindUsing(block.Ast) : [])
        {
            CaptureUnderOwnName(UsingExpressionAst.ExtractUsingVariable(inner).VariablePath);
        }
    }

    /// <summary>The nested command then finds the block's variable of that name, or else the session's.</summary>
    private void CaptureUnderOwnName(VariablePath path)
    {
        if (path.IsVariable && _session.Get(path.UserPath) is { } variable)
        {
            _variables[variable.Name] = variable.Value;
        }
    }
}
