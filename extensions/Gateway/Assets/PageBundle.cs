using System.Text;
using System.Text.RegularExpressions;

namespace Wiber.Gateway.Assets;

/// <summary>
/// The dashboard in as few files as it can be: all scripts as one, all styles as one, and a start page that names them. A request costs a
/// browser more than most of the files hold. The scripts keep to one form of import and export, and none imports one that imports it.
/// </summary>
internal static partial class PageBundle
{
    public const string ScriptName = "page.js";
    public const string StyleName = "page.css";

    private const string FirstScript = "js/main.js";

    /// <summary>All modules in the order in which they need each other, each in a function of its own.</summary>
    /// <param name="read">The source of a file, by its name.</param>
    /// <exception cref="InvalidDataException">Two modules need each other.</exception>
    public static string JoinScripts(Func<string, string> read)
    {
        var joined = new StringBuilder();
        Join(FirstScript, [], []);
        return joined.ToString();

        void Join(string name, HashSet<string> done, List<string> needing)
        {
            if (needing.Contains(name))
            {
                throw new InvalidDataException(
                    $"cannot bundle the web page's scripts: {name} has a circular import through {string.Join(", ", needing)}");
            }

            string source = read(name);
            foreach (Match import in Import().Matches(source))
            {
                string needed = Resolve(name, import.Groups["path"].Value);
                if (!done.Contains(needed))
                {
                    Join(needed, done, [.. needing, name]);
                }
            }

            string[] exported = [.. Export().Matches(source).Select(export => export.Groups["name"].Value)];
            string body = Export().Replace(
                Import().Replace(source, import => $"const {{{import.Groups["names"].Value}}} = {VariableOf(Resolve(name, import.Groups["path"].Value))};"),
                export => export.Groups["rest"].Value);
            joined.Append($"// {name}\nconst {VariableOf(name)} = (() => {{\n{body}\nreturn {{ {string.Join(", ", exported)} }};\n}})();\n\n");
            done.Add(name);
        }
    }

    /// <summary>All styles in the order in which the start page names them.</summary>
    public static string JoinStyles(string startPage, Func<string, string> read) =>
        string.Join('\n', Style().Matches(startPage).Select(link => read(link.Groups["name"].Value)));

    /// <summary>The start page with the joined files in the place of the others.</summary>
    /// <param name="startPage">As it was written.</param>
    /// <param name="version">Stands in the path of each file: other files have another one.</param>
    public static string Rewrite(string startPage, string version)
    {
        string page = startPage.Replace($"assets/{FirstScript}", $"assets/{ScriptName}", StringComparison.Ordinal);
        int styles = Style().Match(page).Index;
        return Style().Replace(page, "")
            .Insert(styles, $"  <link rel=\"stylesheet\" href=\"assets/{StyleName}\">\n")
            .Replace("\"assets/", $"\"assets/{version}/", StringComparison.Ordinal);
    }

    private static string Resolve(string from, string path) => new Uri(new Uri($"http://host/{from}"), path).AbsolutePath[1..];

    private static string VariableOf(string name) => $"${NotInNames().Replace(name, "_")}";

    [GeneratedRegex(@"^import \{(?<names>[^}]*)\} from '(?<path>[^']+)';", RegexOptions.Multiline)]
    private static partial Regex Import();

    [GeneratedRegex(@"^export (?<rest>(?:async )?(?:function\*?|class|const) (?<name>\w+))", RegexOptions.Multiline)]
    private static partial Regex Export();

    [GeneratedRegex("""^ *<link rel="stylesheet" href="assets/(?<name>[^"]+)">\n""", RegexOptions.Multiline)]
    private static partial Regex Style();

    [GeneratedRegex(@"\W")]
    private static partial Regex NotInNames();
}
