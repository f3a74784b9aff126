using System.Management.Automation;
using System.Text;
using Wiber.Client.Api.Groups;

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

    /// <summary>The plain text of the objects that a table holds back while it measures its columns.</summary>
    private readonly StringBuilder _pending = new();
    private SteppablePipeline? _pipeline;

    public bool IsOpen => _pipeline is not null;

    /// <param name="value">The object.</param>
    /// <param name="fallback">The text to write if it cannot be formatted.</param>
    public void Write(object value, string fallback)
    {
        lock (_pending)
        {
            _pending.Append(_pending.Length <= JobOutput.BytesMax ? fallback : "");
        }

        Step(() =>
        {
            if (_pipeline is null)
            {
                _pipeline = (_outHost ??= ScriptBlock.Create(@"Microsoft.PowerShell.Core\Out-Host")).GetSteppablePipeline();
                _pipeline.Begin(expectInput: true);
            }

            _pipeline.Process(value);
        });
    }

    /// <summary>Ends the current table or list.</summary>
    public void Close()
    {
        if (_pipeline is { } open)
        {
            Step(() => open.End());
            _pipeline = null;
            TakePending();
        }
    }

    /// <summary>Returns the text of the objects that have not been written. Thread-safe.</summary>
    public string TakePending()
    {
        lock (_pending)
        {
            string text = _pending.ToString();
            _pending.Clear();
            return text;
        }
    }

    private void Step(Action step)
    {
        Action<string>? previous = host.Redirect;
        host.Redirect = text =>
        {
            // A table writes its leading blank line before it holds back any rows.
            if (!string.IsNullOrWhiteSpace(text))
            {
                TakePending();
            }

            write(text);
        };
        try
        {
            step();
        }
        catch (Exception)
        {
            // A broken view must not fail the job. If the attempt is being stopped, its own pipeline reports that.
            _pipeline?.Dispose();
            _pipeline = null;
            write(TakePending());
        }
        finally
        {
            host.Redirect = previous;
        }
    }
}
