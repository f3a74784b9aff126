using System.Collections.ObjectModel;
using System.Linq.Expressions;
using System.Management.Automation;
using System.Management.Automation.Internal;
using System.Management.Automation.Language;
using System.Reflection;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>Calls a handler's script block in a new scope, and streams its output, which is therefore kept if it fails or hangs.</summary>
/// <remarks>
/// PowerShell's public API streams output only from one command to another, and two commands cost more than all other work for a
/// message. A block that needs no command is therefore called through the internal method that Invoke-Command uses, if the engine has it.
/// </remarks>
internal sealed class BlockInvoker(ScriptBlock block)
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly ScriptBlock Caller = Parse(
        """
        param($wiberBlock, $wiberMessage, $wiberArguments, $wiberWrite)
        & $wiberBlock @wiberArguments | & { process { $wiberWrite.Invoke($_) } end { $? } }
        """);

    private static readonly ScriptBlock SetSuccess = Parse("$null = 0");

    /// <summary>A block with one of these words may inspect its own command, or write to its caller's scope.</summary>
    private static readonly string[] CommandWords = ["MyInvocation", "PSBoundParameters", "PSCallStack", "-Scope"];

    private static readonly DirectCall? CallDirectly = BindDirectCall();

    private readonly bool _isDirect = CallDirectly is not null && !NeedsCommand(block);

    /// <summary>Without it, PowerShell would copy the call stack for each message.</summary>
    private InvocationInfo? _invocation;

    private PSVariable? _status;

    private delegate void DirectCall(
        ScriptBlock block, object current, Collection<PSObject> output, InvocationInfo caller, List<PSVariable> locals, object[] arguments);

    public Ast Ast => block.Ast;

    /// <summary>Runs the block on the pipeline's thread. An instance serves one runspace.</summary>
    /// <returns><c>$?</c> of the block's last statement.</returns>
    public bool Invoke(WiberMessage message, PSVariableIntrinsics variables, Action<object?> write)
    {
        if (_isDirect)
        {
            _invocation ??= (InvocationInfo)variables.GetValue("MyInvocation");
            _status ??= variables.Get("?");
            CallDirectly!(block, message, new Output(write, _status), _invocation, [new PSVariable("wiberMessage", message)], [message]);
            return _status.Value is true;
        }

        // [CmdletBinding()] param() rejects arguments.
        object[] arguments = Ast is ScriptBlockAst { ParamBlock: { Attributes.Count: > 0, Parameters.Count: 0 } } ? [] : [message];
        Collection<PSObject> status = Caller.InvokeWithContext(null, [new PSVariable("_", message)], block, message, arguments, write);
        return status is not [{ BaseObject: false }];
    }

    private static ScriptBlock Parse(string text) => Parser.ParseInput(text, out _, out _).GetScriptBlock();

    /// <summary>Only a command runs named blocks, and binds parameters by their attributes.</summary>
    private static bool NeedsCommand(ScriptBlock script) =>
        script.Ast is not ScriptBlockAst
        {
            EndBlock.Unnamed: true,
            ScriptRequirements: null,
            ParamBlock: null or { Attributes.Count: 0, Parameters: [] or [{ Attributes.Count: 0 }] },
        }
        || Array.Exists(CommandWords, word => script.Ast.Extent.Text.Contains(word, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns null on an engine with other internals.</summary>
    private static DirectCall? BindDirectCall()
    {
        try
        {
            MethodInfo? method = typeof(ScriptBlock).GetMethod("InvokeWithPipe", Hidden);
            if (method is null)
            {
                return null;
            }

            ParameterExpression[] given =
                [.. typeof(DirectCall).GetMethod("Invoke")!.GetParameters().Select(each => Expression.Parameter(each.ParameterType))];
            IEnumerable<Expression> arguments = method.GetParameters().Select<ParameterInfo, Expression>(each => each.Name switch
            {
                "useLocalScope" => Expression.Constant(true),
                "errorHandlingBehavior" => Expression.Constant(Enum.Parse(each.ParameterType, "WriteToCurrentErrorPipe")),
                "input" or "scriptThis" => Expression.Constant(AutomationNull.Value),
                "propagateAllExceptionsToTop" or "functionsToDefine" => Expression.Default(each.ParameterType),
                "dollarUnder" => given[1],
                "outputPipe" => Expression.New(each.ParameterType.GetConstructor(Hidden, [given[2].Type])!, given[2]),
                "invocationInfo" => given[3],
                "variablesToDefine" => given[4],
                "args" => given[5],
                _ => throw new ArgumentException($"unknown parameter {each.Name}"),
            });
            return Expression.Lambda<DirectCall>(Expression.Call(given[0], method, arguments), given).Compile();
        }
        catch (Exception error) when (error is ArgumentException or AmbiguousMatchException)
        {
            return null;
        }
    }

    /// <summary>Passes each object on instead of storing it.</summary>
    private sealed class Output(Action<object?> write, PSVariable status) : Collection<PSObject>
    {
        protected override void InsertItem(int index, PSObject item)
        {
            write(item);

            // A downstream command sets $? too, so "return 'skipped'" after a failed script is a success.
            if (status.Value is false)
            {
                SetSuccess.Invoke();
            }
        }
    }
}
