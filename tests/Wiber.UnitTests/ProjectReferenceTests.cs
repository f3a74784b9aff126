using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Wiber.UnitTests;

/// <summary>Enforces the boundaries of the product's projects (docs/internals/code-map.md).</summary>
public sealed class ProjectReferenceTests
{
    private static readonly string[] Projects =
    [
        .. Directory.GetDirectories(Root(), "Wiber.*").Concat(Directory.GetDirectories(Path.Combine(Root(), "extensions")))
            .SelectMany(folder => Directory.GetFiles(folder, "*.csproj")),
    ];

    [Fact]
    public void The_projects_reference_each_other_as_the_code_map_shows()
    {
        string[] expected =
        [
            "Admin: Wiber.Client Wiber.Platform",
            "Gateway: Admin Wiber.Client",
            "Hosting: Wiber.Client",
            "KafkaBridge: Admin Wiber.Client",
            "Testing: Admin Hosting Wiber.Client",
            "Wiber.Client: Wiber.Protocol",
            "Wiber.Node: Wiber.Platform Wiber.Protocol",
            "Wiber.Platform: Wiber.Protocol",
            "Wiber.PowerShell: Admin Wiber.Client",
            "Wiber.Protocol:",
            "Wiber.Tui: Admin Gateway Wiber.Client",
        ];

        Assert.Equal(expected, Projects.Select(Describe).Order(StringComparer.Ordinal));
    }

    /// <summary>A public type of a library keeps the namespace in which it was released.</summary>
    [Fact]
    public void Namespaces_follow_folders() => Assert.Empty(
        from project in Projects
        let root = XDocument.Load(project).Descendants("RootNamespace").SingleOrDefault()?.Value ?? Path.GetFileNameWithoutExtension(project)
        from file in ListSources(Path.GetDirectoryName(project)!)
        let text = File.ReadAllText(file)
        let folders = Path.GetRelativePath(Path.GetDirectoryName(project)!, file).Split(Path.DirectorySeparatorChar)[..^1]
        let declared = Regex.Match(text, @"(?m)^namespace (.+);").Groups[1].Value
        let isReleased = declared.StartsWith("Wiber.Client", StringComparison.Ordinal) && Regex.IsMatch(text, "(?m)^public ")
        where declared.Length > 0 && !isReleased && declared != string.Join('.', [root, .. folders])
        select file);

    /// <summary>The projects of a row are used together, by a program or by its tests.</summary>
    [Theory]
    [InlineData("Wiber.Node")]
    [InlineData("Wiber.Tui extensions/Gateway")]
    [InlineData("Wiber.PowerShell")]
    [InlineData("extensions/Hosting extensions/Testing")]
    [InlineData("extensions/KafkaBridge")]
    public void One_name_means_one_type(string projects) => Assert.Empty(
        from folder in $"Wiber.Protocol Wiber.Platform Wiber.Client extensions/Admin {projects}".Split(' ')
        from file in ListSources(Path.Combine(Root(), folder))
        let text = File.ReadAllText(file)
        from type in Regex.Matches(text, @"(?m)^(?:public|internal)(?: [a-z]+)+ ([A-Z]\w*<?)")
        group (folder, Regex.Match(text, "(?m)^namespace .+").Value) by type.Groups[1].Value into name
        where name.Distinct().Count() > 1
        select name.Key);

    [Theory]
    [InlineData("Wiber.Node", @"(?m)^using \w+ = ")]
    [InlineData("Wiber.Client/Problems", @"\bWiberClient\b|\bTask\b|\b(File|Directory|Process)\.")]
    [InlineData("Wiber.Protocol/Processes", @"\.Kill\(|File\.(Write|Move|Delete)")]
    [InlineData("tests/Wiber.UnitTests", @"\bDaemonNode\.|TestCluster\.StartAsync\(")]
    [InlineData("tests/Wiber.FrontEndTests", @"\bDaemonNode\.|TestCluster\.StartAsync\(")]
    public void A_folder_has_no_code_that_belongs_elsewhere(string folder, string forbidden)
    {
        string[] files = ListSources(Path.Combine(Root(), folder));

        Assert.NotEmpty(files);
        Assert.DoesNotContain(files, file => Regex.IsMatch(File.ReadAllText(file), forbidden));
    }

    private static string[] ListSources(string folder) =>
        [.. Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories).Where(file => !Regex.IsMatch(file[folder.Length..], @"^[\\/](bin|obj)[\\/]"))];

    /// <summary>Omits the projects that are only built along, such as the node that the CLI starts as a process.</summary>
    private static string Describe(string project)
    {
        IEnumerable<string> references =
            from reference in XDocument.Load(project).Descendants("ProjectReference")
            where reference.Attribute("ReferenceOutputAssembly")?.Value != "false"
            select FolderOf(reference.Attribute("Include")!.Value);
        return string.Join(' ', references.Order(StringComparer.Ordinal).Prepend($"{FolderOf(project)}:"));
    }

    private static string FolderOf(string project) => Path.GetFileName(Path.GetDirectoryName(project))!;

    private static string Root([CallerFilePath] string source = "") => Path.Combine(Path.GetDirectoryName(source)!, "..", "..");
}
