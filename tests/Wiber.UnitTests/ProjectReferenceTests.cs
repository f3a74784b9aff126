using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Wiber.UnitTests;

/// <summary>Enforces the arrows between the product's projects (docs/internals/code-map.md).</summary>
public sealed class ProjectReferenceTests
{
    [Fact]
    public void The_projects_reference_each_other_as_the_code_map_shows()
    {
        string[] expected =
        [
            "Admin: Wiber.Client",
            "Gateway: Admin Wiber.Client",
            "Hosting: Wiber.Client",
            "KafkaBridge: Admin Wiber.Client",
            "Testing: Admin Hosting Wiber.Client",
            "Wiber.Client:",
            "Wiber.Node: Admin Wiber.Client",
            "Wiber.PowerShell: Admin Wiber.Client",
            "Wiber.Tui: Admin Gateway Wiber.Client",
        ];

        IEnumerable<string> projects = Directory.GetDirectories(Root(), "Wiber.*")
            .Concat(Directory.GetDirectories(Path.Combine(Root(), "extensions")))
            .SelectMany(folder => Directory.GetFiles(folder, "*.csproj"));

        Assert.Equal(expected, projects.Select(Describe).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("Problems", @"\bWiberClient\b|\bTask\b|\b(File|Directory|Process)\.")]
    [InlineData("Processes", @"\.Kill\(|File\.(Write|Move|Delete)")]
    public void The_client_only_computes_problems_and_only_reads_processes(string folder, string forbidden)
    {
        string[] files = Directory.GetFiles(Path.Combine(Root(), "Wiber.Client", folder), "*.cs", SearchOption.AllDirectories);

        Assert.NotEmpty(files);
        Assert.DoesNotContain(files, file => Regex.IsMatch(File.ReadAllText(file), forbidden));
    }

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
