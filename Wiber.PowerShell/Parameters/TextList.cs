using System.Collections.ObjectModel;

namespace Wiber.PowerShell.Parameters;

/// <summary>A list of words that Export-Csv writes as text instead of as a type name.</summary>
internal sealed class TextList(IEnumerable<string> words) : ReadOnlyCollection<string>([.. words])
{
    /// <summary>An empty cell already stands for null.</summary>
    public override string ToString() => Count == 0 ? "(none)" : string.Join(' ', this);
}
