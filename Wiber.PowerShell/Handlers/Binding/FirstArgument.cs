using System.Management.Automation;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>
/// Finds the parameter that receives a payload as the first argument. Each parameter set has its own. PowerShell prefers one that
/// needs no conversion, and then that of the default set.
/// </summary>
internal static class FirstArgument
{
    /// <summary>Returns the parameter of the lowest position, or else the one for the remaining arguments, or null.</summary>
    /// <exception cref="MessageFailedException">The payload would be converted for parameters of different types.</exception>
    public static ParameterMetadata? FindParameter(CommandMetadata script, object payload)
    {
        (ParameterMetadata Parameter, string Set)[] first = script.Parameters.Values
            .SelectMany(parameter => parameter.ParameterSets, (parameter, set) => (Parameter: parameter, Set: set.Key, Use: set.Value))
            .Where(each => each.Use.Position >= 0 || each.Use.ValueFromRemainingArguments)
            .GroupBy(each => each.Use.Position >= 0 ? each.Use.Position : int.MaxValue, each => (each.Parameter, each.Set))
            .MinBy(group => group.Key)?.ToArray() ?? [];
        ParameterMetadata[] parameters = [.. first.Select(each => each.Parameter).DistinctBy(each => each.ParameterType)];
        return Array.Find(parameters, each => Accepts(each.ParameterType, Argument.Base(payload)))
            ?? Array.Find(first, each => each.Set == script.DefaultParameterSetName).Parameter
            ?? (parameters.Length <= 1 ? parameters.FirstOrDefault() : throw new MessageFailedException(
                $"the payload could be {string.Join(" or ", parameters.Select(each => $"-{each.Name}"))}, so the script did not run; "
                + $"name the parameter in a hashtable, such as @{{ {parameters[0].Name} = 'value' }}"));
    }

    /// <summary>Whether a type needs no conversion of a value, except to wrap it in a collection.</summary>
    private static bool Accepts(Type type, object? value) => type.IsInstanceOfType(value)
        || (CellReader.FindElement(type) is { } element && Array.TrueForAll(value as object?[] ?? [value], element.IsInstanceOfType));
}
