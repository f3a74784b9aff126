using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using System.Security;
using System.Text;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// A script block that runs for one message after the other, beside the session that it was written in: in a runspace of its own, with
/// this module, in the same folder. An error ends it, also that of a native program, and is why the message failed.
/// </summary>
internal sealed class HandlerScript : IDisposable
{
    /// <summary>How many runspaces may be stuck in a .NET call before the handler waits for one of them.</summary>
    private const int AbandonedMax = 16;

    /// <summary>How long a stopped script block may take to end. PowerShell cannot interrupt a .NET call.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly Func<Runspace> _open;
    private readonly ScriptBlock _block;
    private readonly List<Task> _abandoned = [];
    private Runspace? _runspace;

    private HandlerScript(Func<Runspace> open, ScriptBlock block)
    {
        _open = open;
        _block = block;
        _runspace = open();
    }

    /// <summary>The last warning that the block wrote for any message.</summary>
    public string? LastWarning { get; private set; }

    /// <summary>Makes ready what a script block needs.</summary>
    /// <param name="block">The script block.</param>
    /// <param name="findVariable">The value of a variable of the session, for what says <c>$using:name</c>.</param>
    /// <param name="folder">Where the session is.</param>
    /// <param name="token">What its cmdlets show the cluster; null for what the environment has.</param>
    public static HandlerScript Open(ScriptBlock block, Func<string, object?> findVariable, string folder, SecureString? token)
    {
        var initial = InitialSessionState.CreateDefault2();
        initial.ImportPSModule([Path.Combine(Path.GetDirectoryName(typeof(HandlerScript).Assembly.Location)!, "Wiber.psd1")]);
        var values = new List<object?>();
        string text = WithoutUsing(block, name =>
        {
            values.Add(findVariable(name));
            return NameOf(values.Count - 1);
        });
        for (int i = 0; i < values.Count; i++)
        {
            initial.Variables.Add(new SessionStateVariableEntry(NameOf(i), values[i], "of the session"));
        }

        return new HandlerScript(() => OpenRunspace(initial, folder, token), Compile(text, block.File));
    }

    /// <summary>Runs the block for a message, which is <c>$_</c> and the first argument. Returns only if it succeeded.</summary>
    /// <param name="message">The message.</param>
    /// <param name="cluster">The cluster of cmdlets in the block that specify none.</param>
    /// <param name="cancellationToken">Stops the block and the programs that it started.</param>
    /// <exception cref="MessageFailedException">The block failed.</exception>
    /// <exception cref="OperationCanceledException">The block was stopped.</exception>
    public async Task RunAsync(WiberMessage message, ClusterTarget cluster, CancellationToken cancellationToken)
    {
        if (_runspace?.RunspaceStateInfo.State != RunspaceState.Opened)
        {
            _runspace?.Dispose();
            _runspace = _open();
        }

        Runspace runspace = _runspace;
        var attempt = new ScriptAttempt(_block, message, cluster, cancellationToken);
        Task<string?> running = Task.Run(() => attempt.Run(runspace), CancellationToken.None);
        await ((Task)running).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            await ((Task)running).WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!running.IsCompleted)
        {
            await AbandonAsync(runspace, running).ConfigureAwait(false);
            throw new OperationCanceledException(cancellationToken);
        }

        LastWarning = attempt.LastWarning ?? LastWarning;
        if (await running.ConfigureAwait(false) is { } reason)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new MessageFailedException(reason);
        }
    }

    public void Dispose() => _runspace?.Dispose();

    /// <summary>Leaves a stuck runspace behind. Its stop is pending, so the block ends as soon as the call returns.</summary>
    private async Task AbandonAsync(Runspace runspace, Task running)
    {
        _runspace = null;
        _abandoned.RemoveAll(each => each.IsCompleted);
        _abandoned.Add(running.ContinueWith(_ => runspace.Dispose(), TaskScheduler.Default));
        if (_abandoned.Count >= AbandonedMax)
        {
            await Task.WhenAny(_abandoned).ConfigureAwait(false);
        }
    }

    /// <summary>Parses the text again, because the original block is bound to the session's runspace.</summary>
    private static ScriptBlock Compile(string text, string? file)
    {
        ScriptBlockAst ast = Parser.ParseInput(text, file, out _, out _);

        // InvokeWithContext rejects begin, process and end blocks.
        return (ast.EndBlock is { Unnamed: true } ? ast : Parser.ParseInput($"& {{{text}\n}} $args[0]", file, out _, out _))
            .GetScriptBlock();
    }

    private static Runspace OpenRunspace(InitialSessionState initial, string folder, SecureString? token)
    {
        Runspace runspace = RunspaceFactory.CreateRunspace(initial);

        // By default each message would have a new thread.
        runspace.ThreadOptions = PSThreadOptions.ReuseThread;
        runspace.Open();
        runspace.SessionStateProxy.Path.SetLocation(WildcardPattern.Escape(folder));
        runspace.SessionStateProxy.SetVariable("ErrorActionPreference", ActionPreference.Stop);
        runspace.SessionStateProxy.SetVariable("PSNativeCommandUseErrorActionPreference", true);
        if (token is not null)
        {
            runspace.SessionStateProxy.SetVariable(
                "PSDefaultParameterValues", new DefaultParameterDictionary { [ClusterCommand.TokenDefault] = token });
        }

        return runspace;
    }

    private static string NameOf(int value) => string.Create(CultureInfo.InvariantCulture, $"wiberUsing{value}");

    /// <summary>The text of a block, in which <c>$using:name</c> reads a variable of another name.</summary>
    private static string WithoutUsing(ScriptBlock block, Func<string, string> replace)
    {
        // A function's has parameters around it, and cannot say $using.
        if (block.Ast is not ScriptBlockAst ast)
        {
            return block.ToString();
        }

        string whole = ast.Extent.Text;
        int start = ast.Extent.StartOffset;
        var text = new StringBuilder();
        int done = 0;
        foreach (Ast each in ast.FindAll(found => found is UsingExpressionAst, searchNestedScriptBlocks: true)
            .OrderBy(found => found.Extent.StartOffset))
        {
            // The expression can include members and indexes, as in $using:table.Name.
            VariableExpressionAst variable = UsingExpressionAst.ExtractUsingVariable((UsingExpressionAst)each);
            text.Append(whole, done, variable.Extent.StartOffset - start - done);
            string name = replace(variable.VariablePath.UserPath);
            text.Append(variable.Splatted ? $"@{name}" : $"${{{name}}}");
            done = variable.Extent.EndOffset - start;
        }

        text.Append(whole, done, whole.Length - done);
        string written = text.ToString();
        return ast.Parent is ScriptBlockExpressionAst && written is ['{', .. var inner, '}'] ? inner : written;
    }
}
