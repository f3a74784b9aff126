using System.Diagnostics;
using System.Text.RegularExpressions;
using Wiber.PowerShell.Handlers;

namespace Wiber.PowerShell.Errors;

/// <summary>An object of the pipeline, numbered from 1.</summary>
internal sealed record PipedInput(long Number, object? Value);

/// <summary>The inputs that were rejected for one cause.</summary>
/// <param name="Error">The error of the first input.</param>
/// <param name="Failure">Its ID and category.</param>
/// <param name="FirstInput">The number and the text of the first input.</param>
internal sealed record Rejection(Exception Error, Failure Failure, string FirstInput)
{
    public List<object?> Inputs { get; } = [];

    /// <summary>All inputs, so that a script can correct them and send them again.</summary>
    public object? Target => Inputs.Count == 1 ? Inputs[0] : Inputs.ToArray();

    /// <summary>The start of the error's message. PowerShell's default error view does not show the target object.</summary>
    public string Subject => Inputs.Count == 1 ? $"{FirstInput}: " : $"{Inputs.Count} inputs are rejected, starting with {FirstInput}: ";
}

/// <summary>Collects the rejected inputs of a pipeline, so that each cause becomes one error.</summary>
internal sealed partial class Rejections
{
    private const int PreviewCharsMax = 100;

    /// <summary>A pipeline can be endless, so its errors are also due at this interval, which bounds their memory too.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly OrderedDictionary<(string Id, string Cause), Rejection> _pending = [];
    private long _lastTaken = Stopwatch.GetTimestamp();

    public bool IsDue => _pending.Count > 0 && Stopwatch.GetElapsedTime(_lastTaken) > Interval;

    public void Add(PipedInput input, Exception error, Failure failure)
    {
        (string, string) cause = (failure.Id, Values().Replace(error.Message, ""));
        if (!_pending.TryGetValue(cause, out Rejection? rejection))
        {
            string text = JobError.TakeStart(ObjectText.Of(input.Value), PreviewCharsMax).ReplaceLineEndings(" ");
            rejection = new Rejection(error, failure, text.Length == 0 ? $"input {input.Number}" : $"input {input.Number} ({text})");
            _pending.Add(cause, rejection);
        }

        rejection.Inputs.Add(input.Value);
    }

    /// <summary>Takes the oldest cause.</summary>
    public Rejection? Take()
    {
        if (_pending.Count == 0)
        {
            return null;
        }

        Rejection oldest = _pending.GetAt(0).Value;
        _pending.RemoveAt(0);
        _lastTaken = Stopwatch.GetTimestamp();
        return oldest;
    }

    /// <summary>The parts of a message that differ between inputs with the same cause: quoted values, sizes and indexes.</summary>
    [GeneratedRegex("\"[^\"]*\"|[0-9][0-9,.]*")]
    private static partial Regex Values();
}
