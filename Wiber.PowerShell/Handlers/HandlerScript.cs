using System.Collections.Concurrent;
using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Security;
using Wiber.Client.Consuming;
using Wiber.Client.Processes;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// A handler's script block and the runspaces that run it, one for each concurrent message. Each has this module and the folder of the
/// registering session. An error, including that of a native program, ends the block and fails the message.
/// </summary>
internal sealed class HandlerScript : IDisposable
{
    /// <summary>How many runspaces may be stuck in a .NET call before the handler waits for one of them.</summary>
    private const int AbandonedMax = 16;

    /// <summary>How long a stopped script block may take to end. PowerShell cannot interrupt a .NET call.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly Func<Runspace> _open;
    private readonly HandlerSource _source;
    private readonly List<Task> _abandoned = [];
    private readonly ConcurrentStack<ScriptRunner> _idle = new();

    private HandlerScript(Func<Runspace> open, HandlerSource source)
    {
        _open = open;
        _source = source;
    }

    /// <summary>The block's recent output.</summary>
    public HandlerLog Output { get; } = new();

    /// <summary>The block's recent warnings.</summary>
    public HandlerLog Warnings { get; } = new();

    /// <summary>Makes ready what a script block needs.</summary>
    /// <param name="source">The script block and its variables.</param>
    /// <param name="folder">Where the session is.</param>
    /// <param name="drives">The session's file system drives, such as Pester's TestDrive.</param>
    /// <param name="token">What its cmdlets show the cluster; null for what the environment has.</param>
    public static HandlerScript Open(HandlerSource source, string folder, PSDriveInfo[] drives, SecureString? token)
    {
        var initial = InitialSessionState.CreateDefault2();
        initial.ImportPSModule([Path.Combine(Path.GetDirectoryName(typeof(HandlerScript).Assembly.Location)!, "Wiber.psd1")]);
        return new HandlerScript(() => OpenRunspace(initial, source, folder, drives, token), source);
    }

    /// <summary>Opens a runspace in advance, so that opening it does not count toward an attempt's time limit.</summary>
    public void AddRunspace() => _idle.Push(OpenRunner());

    /// <summary>Runs the block for a message, which is <c>$_</c> and the first argument. Returns only if it succeeded.</summary>
    /// <param name="message">The message.</param>
    /// <param name="cluster">The cluster of cmdlets in the block that specify none.</param>
    /// <param name="cancellationToken">Stops the block and the programs that it started.</param>
    /// <exception cref="MessageFailedException">The block failed.</exception>
    /// <exception cref="OperationCanceledException">The block was stopped.</exception>
    public async Task RunAsync(WiberMessage message, ClusterTarget cluster, CancellationToken cancellationToken)
    {
        ScriptRunner runner = TakeRunner();
        var attempt = new ScriptAttempt(runner.Block, message, cluster, Output, cancellationToken);
        runner.Start(attempt);
        Task<string?> running = attempt.Outcome;
        await ((Task)running).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            await attempt.Stop().WaitAsync(ProcessTree.Notice + StopTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await ((Task)running).WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!running.IsCompleted)
        {
            await AbandonAsync(runner, running).ConfigureAwait(false);
            throw new OperationCanceledException(cancellationToken);
        }

        _idle.Push(runner);
        if (await running.ConfigureAwait(false) is { } reason)
        {
            Exception error = cancellationToken.IsCancellationRequested
                ? new OperationCanceledException(cancellationToken)
                : new MessageFailedException(reason);
            throw AttemptError.WithDetail(error, attempt.Detail);
        }
    }

    public void Dispose()
    {
        while (_idle.TryPop(out ScriptRunner? runner))
        {
            runner.Dispose();
        }
    }

    /// <summary>Returns an idle runspace, or a replacement for one that was abandoned or closed.</summary>
    private ScriptRunner TakeRunner()
    {
        if (_idle.TryPop(out ScriptRunner? runner) && runner.IsOpen)
        {
            return runner;
        }

        runner?.Dispose();
        return OpenRunner();
    }

    private ScriptRunner OpenRunner() => new(_open(), _source, Output, Warnings);

    /// <summary>Leaves a stuck runspace behind. Its stop is pending, so the block ends as soon as the call returns.</summary>
    private Task AbandonAsync(ScriptRunner runner, Task running)
    {
        runner.Dispose();
        lock (_abandoned)
        {
            _abandoned.RemoveAll(each => each.IsCompleted);
            _abandoned.Add(running);
            return _abandoned.Count >= AbandonedMax ? Task.WhenAny(_abandoned) : Task.CompletedTask;
        }
    }

    private static void AddDrives(SessionStateProxy session, PSDriveInfo[] drives)
    {
        string[] existing = [.. session.Drive.GetAll().Select(drive => drive.Name)];
        foreach (PSDriveInfo drive in drives.ExceptBy(existing, each => each.Name, StringComparer.OrdinalIgnoreCase)
            .Where(each => Directory.Exists(each.Root)))
        {
            ProviderInfo provider = session.Provider.GetOne(drive.Provider.Name);
            session.Drive.New(new PSDriveInfo(drive.Name, provider, drive.Root, drive.Description, credential: null), "global");
        }
    }

    private static Runspace OpenRunspace(
        InitialSessionState initial, HandlerSource source, string folder, PSDriveInfo[] drives, SecureString? token)
    {
        Runspace runspace = RunspaceFactory.CreateRunspace(initial);

        // By default each pipeline would have a new thread.
        runspace.ThreadOptions = PSThreadOptions.ReuseThread;
        runspace.Open();
        if (!ChildProcesses.AreListed)
        {
            StartProcessProxy.Define(runspace);
        }

        AddDrives(runspace.SessionStateProxy, drives);
        runspace.SessionStateProxy.Path.SetLocation(WildcardPattern.Escape(folder));
        runspace.SessionStateProxy.SetVariable("ErrorActionPreference", ActionPreference.Stop);
        runspace.SessionStateProxy.SetVariable("PSNativeCommandUseErrorActionPreference", true);
        if (token is not null)
        {
            runspace.SessionStateProxy.SetVariable(
                "PSDefaultParameterValues", new DefaultParameterDictionary { [ClusterCommand.TokenDefault] = token });
        }

        // Automatic variables, such as $PID, keep their values.
        PSVariableIntrinsics variables = runspace.SessionStateProxy.PSVariable;
        foreach ((string name, object? value) in source.Variables.Where(each => variables.Get(each.Key) is null))
        {
            variables.Set(name, value);
        }

        return runspace;
    }
}
