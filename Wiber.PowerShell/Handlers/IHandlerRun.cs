using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>A registered handler of messages or of problems.</summary>
internal interface IHandlerRun
{
    public int Id { get; }

    /// <inheritdoc cref="WiberHandler.Source"/>
    public string Source { get; }

    /// <summary>The name that logs show.</summary>
    public string Topic { get; }

    /// <summary>The names that select it.</summary>
    public string[] Names { get; }

    public TimeSpan ShutdownGrace { get; }

    public Task Completion { get; }

    /// <summary>Whether a stop warns on the console that the end of the session has cut the work short.</summary>
    public bool WarnsIfUnfinished { get; set; }

    /// <summary>Writes the handler's pending warnings, for Get-WiberHandler.</summary>
    public void Inspect(WiberCommand cmdlet);

    public Task<WiberHandler> DescribeAsync(CancellationToken cancellationToken);

    /// <summary>Starts no more work, because a signal has arrived.</summary>
    public void Interrupt();

    /// <summary>Lets a token end the shutdown grace early, even if another caller started the stop.</summary>
    public void EndGraceOn(CancellationToken token);

    /// <summary>Lets the script block finish within the shutdown grace. Call it once.</summary>
    public Task StopAsync();
}
