using System.Management.Automation;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Passes objects to Out-Host one at a time, which formats them and writes them to any transcript. It starts with the first object,
/// because starting costs as much as a short job. Only the runspace's thread may write to it.
/// </summary>
/// <param name="host">The host of the runspace.</param>
/// <param name="write">Receives the text, with its line breaks.</param>
internal sealed class OutputFormatter(HandlerHost host, Action<string> write)
{
    [ThreadStatic]
    private static ScriptBlock? _outHost;

    private SteppablePipeline? _pipeline;

    public void Write(object value) => Step(() =>
    {
        if (_pipeline is null)
        {
            _pipeline = (_outHost ??= ScriptBlock.Create(@"Microsoft.PowerShell.Core\Out-Host")).GetSteppablePipeline();
            _pipeline.Begin(expectInput: true);
        }

        _pipeline.Process(value);
    });

    /// <summary>Ends the current table or list.</summary>
    public void Close()
    {
        if (_pipeline is { } open)
        {
            Step(() => open.End());
            _pipeline = null;
        }
    }

    private void Step(Action step)
    {
        Action<string>? previous = host.Redirect;
        host.Redirect = write;
        try
        {
            step();
        }
        catch (Exception)
        {
            // A broken view must not fail the job. If the attempt is being stopped, its own pipeline reports that.
            _pipeline?.Dispose();
            _pipeline = null;
        }
        finally
        {
            host.Redirect = previous;
        }
    }
}
