using System.Collections;
using System.Management.Automation;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>Copies a variable as CLIXML, and restores the date types that CLIXML reduces to their properties.</summary>
internal sealed class CopiedValue
{
    /// <summary>At the default of 1, a date in a property of a class instance becomes text.</summary>
    private const int Depth = 2;

    private readonly HashSet<object> _visited = new(ReferenceEqualityComparer.Instance);

    public static string Serialize(object? value) => PSSerializer.Serialize(value, Depth);

    public static object? Deserialize(string xml) => new CopiedValue().Restore(PSSerializer.Deserialize(xml));

    private object? Restore(object? value)
    {
        if (value is not PSObject copy)
        {
            return value;
        }

        switch (copy.TypeNames.FirstOrDefault())
        {
            case "Deserialized.System.DateTimeOffset":
                return new DateTimeOffset(Read<long>(nameof(DateTimeOffset.Ticks)), Read<TimeSpan>(nameof(DateTimeOffset.Offset)));
            case "Deserialized.System.DateOnly":
                return DateOnly.FromDayNumber(Read<int>(nameof(DateOnly.DayNumber)));
            case "Deserialized.System.TimeOnly":
                return new TimeOnly(Read<long>(nameof(TimeOnly.Ticks)));
            case var _ when _visited.Add(copy):
                RestoreContent(copy);
                break;
        }

        return copy;

        T Read<T>(string property) => (T)copy.Properties[property].Value;
    }

    private void RestoreContent(PSObject copy)
    {
        switch (copy.BaseObject)
        {
            case PSCustomObject:
                foreach (PSPropertyInfo property in copy.Properties.Where(each => each is PSNoteProperty or PSProperty))
                {
                    property.Value = Restore(property.Value);
                }

                break;
            case IDictionary table:
                Refill(table.Keys.Cast<object>().Select(key => (Key: Restore(key)!, Value: Restore(table[key]))), table.Clear,
                    entry => table[entry.Key] = entry.Value);
                break;
            case ArrayList list:
                Refill(list.ToArray().Select(Restore), list.Clear, item => list.Add(item));
                break;
            case Queue queue:
                Refill(queue.ToArray().Select(Restore), queue.Clear, queue.Enqueue);
                break;
            case Stack stack:
                Refill(stack.ToArray().Select(Restore).Reverse(), stack.Clear, stack.Push);
                break;
        }

        static void Refill<T>(IEnumerable<T> items, Action clear, Action<T> add)
        {
            T[] restored = [.. items];
            clear();
            Array.ForEach(restored, add);
        }
    }
}
