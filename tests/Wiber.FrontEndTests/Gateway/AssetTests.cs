using System.Text;
using System.Text.RegularExpressions;
using Wiber.Gateway.Assets;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;

namespace Wiber.FrontEndTests.Gateway;

/// <summary>
/// Goal: the dashboard is whole, needs nothing from elsewhere, and never makes markup of text. Method: its files as they lie in
/// the assembly.
/// </summary>
public sealed partial class AssetTests
{
    private readonly AssetTable _assets = AssetTable.OfDashboard();

    [Fact]
    public void The_page_and_its_modules_name_exactly_the_files_that_exist()
    {
        IEnumerable<string> linked = Link().Matches(Read("index.html")).Select(link => link.Groups[1].Value);
        IEnumerable<string> imported = Scripts().SelectMany(script => Import().Matches(Read(script))
            .Select(import => new Uri(new Uri($"http://host/{script}"), import.Groups[1].Value).AbsolutePath[1..]));

        Assert.Equal(_assets.Names.Order(StringComparer.Ordinal), linked.Union(imported).Append("index.html").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void The_page_names_every_file_by_a_versioned_path()
    {
        Assert.Equal(
            Link().Matches(Read("index.html")).Select(link => $"{_assets.Version}/{link.Groups[1].Value}"),
            Link().Matches(Encoding.UTF8.GetString(_assets.Start.Content)).Select(link => link.Groups[1].Value));
    }

    [Fact]
    public void Every_cmdlet_and_parameter_that_the_page_names_is_there()
    {
        IReadOnlyList<CmdletDescription> cmdlets = CmdletReader.ReadAll(typeof(ModuleCleanup).Assembly);
        IEnumerable<string> names = cmdlets.Select(cmdlet => cmdlet.Name);
        IEnumerable<string> parameters = cmdlets.SelectMany(cmdlet => cmdlet.Parameters).Select(parameter => $"-{parameter.Name}");
        string[] scripts = [.. Scripts().Where(name => name.StartsWith("js/", StringComparison.Ordinal)).Select(Read)];

        string[] named = [.. scripts.SelectMany(script => Cmdlet().Matches(script)).Select(match => match.Value).Distinct()];
        string[] given = [.. scripts.SelectMany(script => Parameter().Matches(script)).Select(match => match.Groups[1].Value).Distinct()];

        Assert.True(named.Length > 15 && given.Length > 15);
        Assert.Empty(named.Except(names));
        Assert.Empty(given.Except(parameters));
    }

    [Fact]
    public void No_text_becomes_markup_or_code()
    {
        foreach (string script in Scripts())
        {
            string source = Read(script);
            Assert.DoesNotMatch(@"innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|srcdoc", source);
            Assert.DoesNotMatch(@"\beval\(|new Function\(|setAttribute\('(on|style)", source);
        }
    }

    [Fact]
    public void The_start_page_has_no_inline_script_or_style_and_names_no_other_host()
    {
        string page = Read("index.html");
        Assert.DoesNotMatch(@"<script(?![^>]*\bsrc=)|<style|\son\w+=|\sstyle=|//[a-z]", page);
        Assert.All(_assets.Names, name => Assert.DoesNotMatch(
            @"https?://(?!www\.w3\.org/2000/svg|')[a-z]", Read(name)));
    }

    [Fact]
    public void Every_file_has_its_type_and_a_tag_of_its_content()
    {
        Assert.All(_assets.Names, name =>
        {
            Asset asset = _assets.Find(name)!;
            Assert.NotEqual("application/octet-stream", asset.ContentType);
            Assert.Matches("^\"[0-9a-f]{16}\"$", asset.Tag);
        });
        Assert.Equal(_assets.Names.Count, _assets.Names.Select(name => _assets.Find(name)!.Tag).Distinct().Count());
        Assert.Null(_assets.Find("../cluster.toml"));
    }

    private IEnumerable<string> Scripts() => _assets.Names.Where(name => name.EndsWith(".js", StringComparison.Ordinal));

    private string Read(string name) => Encoding.UTF8.GetString(_assets.Find(name)!.Content);

    [GeneratedRegex("""(?:href|src)="assets/([^"]+)""")]
    private static partial Regex Link();

    [GeneratedRegex(@"from '(\.[^']+)'")]
    private static partial Regex Import();

    [GeneratedRegex(@"\b[A-Z][a-z]+-Wiber[A-Za-z]+")]
    private static partial Regex Cmdlet();

    [GeneratedRegex(@"\['(-[A-Z][A-Za-z]+)',")]
    private static partial Regex Parameter();
}
