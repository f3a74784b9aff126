using System.Management.Automation;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The fast path for a common result: one custom object of integers, Booleans and ASCII strings that need no wrapping. Its text equals
/// that of PowerShell's formatter, whose start costs several times as much as a short job.
/// </summary>
internal sealed class SimpleObject(List<(string Name, object Value, string Text)> cells)
{
    /// <summary>PowerShell shows more properties as a list.</summary>
    private const int TableColumnsMax = 4;

    /// <summary>Well within the width of <see cref="HandlerConsole"/>.</summary>
    private const int LineCharsMax = 110;

    /// <summary>Returns a copy of the object, or null if it needs the formatter.</summary>
    public static SimpleObject? TryCopy(object value)
    {
        if (value is not PSObject { BaseObject: PSCustomObject, TypeNames: ["System.Management.Automation.PSCustomObject", _] } custom
            || custom.Members["PSStandardMembers"] is not null)
        {
            return null;
        }

        List<(string Name, object Value, string Text)> cells = [];
        foreach (PSPropertyInfo property in custom.Properties)
        {
            // The formatter hides the properties that remoting adds.
            if (property is not PSNoteProperty { Name: not (['P', 'S', ..] or "RunspaceId") } || !property.Name.All(char.IsAsciiLetterOrDigit)
                || Argument.Base(property.Value) is not ((string or int or long or bool) and var cell)
                || $"{cell}" is not ([.., not ' '] and var text) || text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            {
                return null;
            }

            cells.Add((property.Name, cell, text));
        }

        int width = cells.Count > TableColumnsMax
            ? cells.Max(cell => cell.Name.Length) + cells.Max(cell => cell.Text.Length)
            : cells.Sum(cell => Math.Max(cell.Name.Length, cell.Text.Length));
        return width is > 0 and <= LineCharsMax ? new SimpleObject(cells) : null;
    }

    public PSObject ToObject()
    {
        var custom = new PSObject();
        cells.ForEach(cell => custom.Properties.Add(new PSNoteProperty(cell.Name, cell.Value)));
        return custom;
    }

    public string Format()
    {
        int labelWidth = cells.Max(cell => cell.Name.Length);
        IEnumerable<string> lines = cells.Count > TableColumnsMax
            ? cells.Select(cell => $"{cell.Name.PadRight(labelWidth)} : {cell.Text}")
            : [FormatRow((name, _) => name), FormatRow((name, _) => new string('-', name.Length)), FormatRow((_, text) => text)];
        return $"\n{string.Join('\n', lines)}\n\n";
    }

    private string FormatRow(Func<string, string, string> select) => string.Join(' ', cells.Select(cell =>
    {
        (string shown, int width) = (select(cell.Name, cell.Text), Math.Max(cell.Name.Length, cell.Text.Length));
        return cell.Value is string ? shown.PadRight(width) : shown.PadLeft(width);
    })).TrimEnd();
}
