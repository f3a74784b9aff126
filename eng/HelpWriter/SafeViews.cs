using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Help;

/// <summary>
/// Rewrites the module's views so that they escape every value, and fit it into its column. PowerShell passes control sequences
/// to the terminal and has no hook for its formatter, and the objects themselves must stay exact.
/// </summary>
internal static partial class SafeViews
{
    /// <summary>PowerShell shows an object without a view as a table if it has at most this many properties.</summary>
    private const int TableColumnsMax = 4;

    /// <summary>Scripts that emit colors. They escape their own text.</summary>
    private static readonly string[] Painters = ["Shown]::State(", "Shown]::Node(", "Shown]::Health(", "$PSStyle"];

    public static XDocument Rewrite(XDocument formats, Assembly module)
    {
        XElement views = formats.Descendants("ViewDefinitions").Single();
        IEnumerable<Type> outputs = CmdletReader.ReadAll(module).SelectMany(cmdlet => cmdlet.Outputs);
        Type[] types =
            [.. views.Elements().Select(TypeOf).Union(outputs.Where(type => type.FullName!.StartsWith("Wiber.", StringComparison.Ordinal)))];
        foreach (Type type in types)
        {
            views.Add(CreateMissing(type, [.. views.Elements().Where(view => TypeOf(view).IsAssignableFrom(type))]));
        }

        foreach (XElement view in views.Elements())
        {
            if (view.Element("TableControl") is { } table && !table.Descendants("TableColumnHeader").Any())
            {
                table.Elements("TableHeaders").Remove();
                table.AddFirst(Nest("TableHeaders", table.Descendants("TableColumnItem").Select(_ => new XElement("TableColumnHeader"))));
            }

            foreach (XElement item in view.Descendants().Where(IsItem).ToArray())
            {
                Escape(view, item, TypeOf(view));
            }
        }

        return formats;

        Type TypeOf(XElement view)
        {
            string name = view.Descendants("TypeName").Single().Value.Split('#')[0];
            return module.GetType(name) ?? Type.GetType($"{name}, Wiber.Admin") ?? Type.GetType($"{name}, Wiber.Client", throwOnError: true)!;
        }
    }

    private static bool IsItem(XElement element) => element.Name.LocalName is "TableColumnItem" or "ListItem" or "WideItem" or "GroupBy";

    /// <summary>Spells out the views that PowerShell would otherwise generate.</summary>
    private static IEnumerable<XElement> CreateMissing(Type type, XElement[] existing)
    {
        PropertyInfo[] properties = type.GetProperties(BindingFlags.Public | BindingFlags.Instance);
        if (existing.Length == 0 && properties.Length <= TableColumnsMax)
        {
            yield return View(Nest("TableControl/TableRowEntries/TableRowEntry/TableColumnItems", Items("TableColumnItem")));
        }

        if (properties.Length > 0 && !existing.Elements("ListControl").Any())
        {
            yield return View(Nest("ListControl/ListEntries/ListEntry/ListItems", Items("ListItem")));
        }

        IEnumerable<XElement> Items(string kind) => properties.Select(property => Nest($"{kind}/PropertyName", property.Name));

        XElement View(XElement control) => new("View", Nest("Name", type.FullName!), Nest("ViewSelectedBy/TypeName", type.FullName!), control);
    }

    private static XElement Nest(string path, object content) =>
        path.Split('/', 2) is [var outer, var inner] ? new XElement(outer, Nest(inner, content)) : new XElement(path, content);

    private static void Escape(XElement view, XElement item, Type type)
    {
        XElement? header = item.Name == "TableColumnItem"
            ? view.Descendants("TableColumnHeader").ElementAt(item.ElementsBeforeSelf().Count())
            : null;
        int? wrapWidth = view.Descendants("Wrap").Any() ? (int?)header?.Element("Width") : null;
        if (item.Element("ScriptBlock") is { } script)
        {
            bool paints = Painters.Any(painter => script.Value.Contains(painter, StringComparison.Ordinal));
            script.Value = !paints ? Escaped(script.Value, wrapWidth)
                : ShownCall().IsMatch(script.Value) ? ForEachMode(script.Value, script.Value)
                : script.Value;
        }
        else if (item.Element("PropertyName") is { } property)
        {
            bool escapesItself = type == typeof(WiberMessage) && property.Value.StartsWith("Shown", StringComparison.Ordinal);
            if (escapesItself || type.GetProperty(property.Value)?.PropertyType.IsValueType == true)
            {
                return;
            }

            property.ReplaceWith(new XElement("ScriptBlock", Escaped($"$_.{property.Value}", wrapWidth)));
            if (item.Name != "WideItem" && (header ?? item).Element("Label") is null)
            {
                (header ?? item).AddFirst(new XElement("Label", property.Value));
            }
        }
    }

    /// <summary>The comma keeps a collection whole.</summary>
    private static string Escaped(string value, int? wrapWidth)
    {
        string safe = $"[{typeof(Shown).FullName}]::{nameof(Shown.Safe)}($({value}))";
        return ForEachMode(
            wrapWidth is null ? $", {safe}" : $"[{typeof(Shown).FullName}]::{nameof(Shown.Wrap)}({safe}, {wrapWidth})", value);
    }

    /// <summary>Constrained Language Mode cannot call the module's methods, so it shows their first arguments.</summary>
    private static string ForEachMode(string full, string value) =>
        $"if ($ExecutionContext.SessionState.LanguageMode -eq 'FullLanguage') {{ {full} }} "
        + $@"else {{ $({ShownCall().Replace(value, "$1")}) -replace '[\p{{Cc}}\p{{Cf}}-[\n\t]]', '?' }}";

    [GeneratedRegex(@"\[Wiber\.PowerShell\.Shown\]::\w+\(([^,()]+)[^()]*\)")]
    private static partial Regex ShownCall();
}
