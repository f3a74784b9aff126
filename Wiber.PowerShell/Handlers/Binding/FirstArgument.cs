using System.Globalization;
using System.Management.Automation;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>
/// Reads a payload for the parameters to which PowerShell would convert it as the first argument. Each parameter set has its own.
/// PowerShell prefers those that need no conversion, then that of the default set, and otherwise converts it for all of them.
/// </summary>
internal static class FirstArgument
{
    /// <exception cref="MessageFailedException">The payload is not a valid cell, or its value depends on the parameter set.</exception>
    public static object? Read(CommandMetadata script, object payload, CellReader cells)
    {
        ParameterMetadata[] first = FindParameters(script);
        first = Prefer(each => Accepts(each.ParameterType, Argument.Base(payload)));
        first = Prefer(each => each.ParameterSets.ContainsKey(script.DefaultParameterSetName ?? ""));
        IEnumerable<object?> values =
            first.DistinctBy(each => each.ParameterType).Select(each => cells.Read(each.Name, payload, each.ParameterType));
        return values.DistinctBy(TextOf).ToArray() switch
        {
            [] => payload,
            [var value] => value,
            _ => throw new MessageFailedException(
                $"the payload has different values for {string.Join(" and ", first.Select(each => $"-{each.Name}"))}, so the script did "
                + $"not run; name the parameter in a hashtable, such as @{{ {first[0].Name} = 'value' }}"),
        };

        ParameterMetadata[] Prefer(Predicate<ParameterMetadata> match) => Array.FindAll(first, match) is [_, ..] found ? found : first;
    }

    /// <summary>Equal values have the same text, whatever their types.</summary>
    private static string? TextOf(object? value) =>
        value is object?[] items ? string.Join('\0', items.Select(TextOf)) : Convert.ToString(value, CultureInfo.InvariantCulture);

    /// <summary>Returns the parameters of the lowest position, or else those that receive the remaining arguments.</summary>
    private static ParameterMetadata[] FindParameters(CommandMetadata script) => script.Parameters.Values
        .SelectMany(parameter => parameter.ParameterSets.Values, (parameter, set) => (Parameter: parameter, Set: set))
        .Where(each => each.Set.Position >= 0 || each.Set.ValueFromRemainingArguments)
        .GroupBy(each => each.Set.Position >= 0 ? each.Set.Position : int.MaxValue, each => each.Parameter)
        .MinBy(group => group.Key)?.Distinct().ToArray() ?? [];

    /// <summary>Whether a type needs no conversion of a value, except to wrap it in a collection.</summary>
    private static bool Accepts(Type type, object? value) => type.IsInstanceOfType(value)
        || (CellReader.FindElement(type) is { } element && Array.TrueForAll(value as object?[] ?? [value], element.IsInstanceOfType));
}
