using System.Globalization;
using System.Management.Automation;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>Reads -ExpectedOffset.</summary>
internal static class ConditionArgument
{
    public const string Parameter = nameof(SendWiberMessageCommand.ExpectedOffset);

    /// <exception cref="CommandException">The value is not an offset.</exception>
    public static OutgoingMessage? AddTo(OutgoingMessage? message, MessageArguments given)
    {
        if (message is null || !given.TryGet(Parameter, out object? value))
        {
            return message;
        }

        // PowerShell's own conversion turns $null, '' and $false into offset 0, and rounds fractions.
        string text = LanguagePrimitives.ConvertTo<string>(value);
        return long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out long offset) && offset >= OutgoingMessage.NoValue
            ? message with { ExpectedOffset = offset, IsCopy = message is { IsCopy: true, Id: null } }
            : throw CommandException.InvalidArgument(
                $"-{Parameter} must be an offset or -1, not {(string.IsNullOrEmpty(text) ? "null or empty" : text)}",
                "If the key may have no value, specify -ExpectedOffset ($current.Offset ?? -1).",
                value);
    }
}
