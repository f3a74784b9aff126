using System.Collections;
using System.Collections.ObjectModel;
using System.Management.Automation;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// What Send-WiberMessage was given for the parts of its messages: a value for all of them, or a script block that gives each its
/// own. PowerShell's own way to do that would also take these parts from the properties of any object: the Id of a process would
/// become that of its message, and the next message of that id would not be stored.
/// </summary>
internal sealed class MessageArguments
{
    /// <summary>The fields for which any text is valid, so that the name of a property would pass as their value.</summary>
    private static readonly string[] TextFields = [nameof(Message.Key), nameof(Message.Id), nameof(Message.Sender), nameof(Message.Recipient)];

    private readonly IReadOnlyDictionary<string, object?> _given;

    /// <param name="given">What was given, by the names of the parameters.</param>
    /// <exception cref="CommandException">A part was given several values.</exception>
    public MessageArguments(IReadOnlyDictionary<string, object?> given)
    {
        _given = given;
        Scripts = [.. given.Where(each => each.Value is ScriptBlock).Select(each => each.Key)];
        if (given.FirstOrDefault(each => IsTooMany(each.Key, each.Value)) is { Key: { } name } many)
        {
            throw CommandException.InvalidArgument(
                $"-{name} must be a single value, not a list", "Use a script block to set a different value for each message.", many.Value);
        }
    }

    public static MessageArguments None { get; } = new(new Dictionary<string, object?>());

    public bool IsEmpty => _given.Count == 0;

    /// <summary>The parameters that were given a script block.</summary>
    public IReadOnlyList<string> Scripts { get; }

    /// <summary>Reads those of the parameters that a command line specifies.</summary>
    /// <exception cref="CommandException">A script block has no pipeline input.</exception>
    public static MessageArguments Of(InvocationInfo call, IEnumerable<string> parameters)
    {
        Dictionary<string, object> bound = call.BoundParameters;
        var given = new MessageArguments(parameters
            .Where(bound.ContainsKey)
            .ToDictionary(name => name, name => Argument.Base(bound[name]) is ScriptBlock script ? script : (object?)bound[name]));
        return given.Scripts is not [var first, ..] || call.ExpectingInput ? given : throw CommandException.InvalidArgument(
            $"-{first} {{{bound[first]}}} is a script block, which requires pipeline input, but there is none",
            $"Pipe objects to the command, or pass the value directly: -{first} (...).",
            bound[first]);
    }

    /// <summary>Rejects a message after the first one if all have the same ID.</summary>
    public void RequireNoConstantId(object? input)
    {
        if (TryGet(nameof(Message.Id), out object? id) && id is not ScriptBlock)
        {
            throw CommandException.InvalidArgument(
                $"-Id {id} applies to a single message; this message would be discarded as a duplicate of the first",
                "Use a script block, such as -Id { $_.OrderId }, or omit -Id.",
                input);
        }
    }

    /// <summary>Finds what was given for a part; false if nothing was, and the object itself may say it.</summary>
    public bool TryGet(string parameter, out object? value) => _given.TryGetValue(parameter, out value);

    /// <summary>The same with what each script block gives for an object of the pipeline.</summary>
    /// <param name="input">The pipeline object.</param>
    /// <exception cref="CommandException">A script block failed or returned no value, or a constant names a property.</exception>
    public MessageArguments For(object? input)
    {
        if (IsEmpty)
        {
            return this;
        }

        foreach (string field in TextFields)
        {
            if (Argument.Base(_given.GetValueOrDefault(field)) is string { Length: > 0 } name && HasProperty(input, name))
            {
                throw new CommandException(
                    new Failure("InvalidArgument", ErrorCategory.InvalidArgument, "Use a script block.", EndsPipeline: true),
                    $"-{field} {name} names a property of the piped object; write -{field} {{ $_.'{name}' }} for its value, or "
                    + $"-{field} {{ '{name}' }} for this text",
                    input);
            }
        }

        if (Scripts.Count == 0)
        {
            return this;
        }

        var values = new Dictionary<string, object?>(_given);
        foreach (string parameter in Scripts)
        {
            values[parameter] = Run(parameter, (ScriptBlock)_given[parameter]!, input);
        }

        return new MessageArguments(values);
    }

    private static bool HasProperty(object? input, string name) => Argument.Base(input) switch
    {
        IDictionary table => table.Keys.OfType<string>().Contains(name, StringComparer.OrdinalIgnoreCase),
        null or ValueType or IEnumerable => false,
        WiberMessage message when Argument.Base(message.Payload) is JsonPayload && HasProperty(message.Payload, name) => true,

        // People type blanks around the names in the header of a table.
        PSCustomObject when PropertyLister.FindOwn(PSObject.AsPSObject(input)) is { } columns
            && Array.Exists(columns, column => column.Name.AsSpan().Trim().Equals(name, StringComparison.OrdinalIgnoreCase)) => true,
        _ => PSObject.AsPSObject(input).Properties[name] is not null,
    };

    /// <summary>Whether it is a list where one value is wanted. Bytes are one key, and headers may be listed.</summary>
    private static bool IsTooMany(string parameter, object? value) =>
        parameter is not (MessageTemplate.PayloadParameter or nameof(Message.Headers))
        && Argument.Base(value) is IEnumerable and not (string or IDictionary) and var list
        && !(parameter == nameof(Message.Key) && PayloadWriter.CopyBytes(list) is not null);

    private static object? Run(string parameter, ScriptBlock script, object? input)
    {
        Collection<PSObject> given;
        try
        {
            // An error that only is written would leave the message without this part.
            given = script.InvokeWithContext(
                null, [new PSVariable("_", input), new PSVariable("ErrorActionPreference", ActionPreference.Stop)]);
        }
        catch (RuntimeException error) when (error is not PipelineStoppedException)
        {
            throw CommandException.InvalidArgument(
                $"-{parameter} {{{script}}} failed: {error.Message}",
                    "Check the script block. In it, $_ is the current pipeline object.", input);
        }

        if (given is [] or [null] && parameter != nameof(Message.Headers))
        {
            MessageTemplate.RequireColumns(MessageRow.Of(input, new PropertyLister()), input);
        }

        return given switch
        {
            // PowerShell enumerates a list, so an empty one is no output.
            [] when parameter == nameof(Message.Headers) => null,
            [{ BaseObject: "" or DBNull } empty] when parameter == MessageTemplate.PayloadParameter => empty,
            [] or [null] or [{ BaseObject: "" or DBNull }] => throw CommandException.InvalidArgument(
                $"-{parameter} {{{script}}} returned no value; check the property name, or return a default for such objects",
                $"To send objects without -{parameter}, pipe them to another call.",
                input),
            [var one] when parameter != MessageTemplate.PayloadParameter || one.BaseObject is not byte => one,
            _ => given.ToArray(),
        };
    }
}
