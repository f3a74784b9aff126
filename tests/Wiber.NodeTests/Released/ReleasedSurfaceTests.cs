using System.CommandLine;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Released;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.NodeTests.Released;

/// <summary>
/// Goal: a later build offers every name of the last release, unless the changelog has an upgrade step that names it. Method: the
/// files beside this one list the released names, one on each line, and WIBER_RELEASED=record rewrites them for a new release. The
/// analyzer holds the libraries to their PublicAPI.Shipped.txt, except for the lines that PublicAPI.Unshipped.txt marks as removed.
/// </summary>
public sealed class ReleasedSurfaceTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const string Switch = "WIBER_RELEASED";
    private const string Record = "record";

    private static readonly string Root = Path.Combine(Folder(), "..", "..", "..");
    private static readonly UpgradeSteps Steps = new(File.ReadAllText(Path.Combine(Root, "CHANGELOG.md")));

    /// <summary>The types that were public in the last release, although its manual neither showed nor needed them.</summary>
    private static readonly string[] Undocumented = File.ReadAllLines(Path.Combine(Folder(), "undocumented.txt"));

    [Theory]
    [InlineData("Wiber.Protocol")]
    [InlineData("Wiber.Client")]
    [InlineData("extensions/Admin")]
    [InlineData("extensions/Hosting")]
    [InlineData("extensions/Testing")]
    public void The_changelog_names_every_documented_member_that_a_library_has_removed(string project)
    {
        IEnumerable<string> removed = File.ReadLines(Path.Combine(Root, project, "PublicAPI.Unshipped.txt"))
            .Where(line => line.StartsWith("*REMOVED*", StringComparison.Ordinal))
            .Select(UpgradeSteps.NameOfMember)
            .Where(name => !Undocumented.Any(type => $"{name}.".StartsWith($"{type}.", StringComparison.Ordinal)));
        Assert.Empty(Steps.FindUnnamed(removed));
    }

    [Fact]
    public void The_manual_shows_no_type_that_counts_as_undocumented()
    {
        IEnumerable<string> pages = ((string[])[".", "docs/guides", "docs/reference", "Wiber.Client", "extensions/Admin", "extensions/Hosting"])
            .SelectMany(folder => Directory.GetFiles(Path.Combine(Root, folder), "*.md"))
            .Where(page => Path.GetFileName(page) is not ("CHANGELOG.md" or "CONTRIBUTING.md"));
        IEnumerable<string> words =
            from page in pages
            from code in Regex.Matches(File.ReadAllText(page), @"(?s)```(?:csharp(?<code>.*?)|.*?)```|`(?<code>[^`]+)`")
            from word in Regex.Matches(code.Groups["code"].Value, @"(?<![\w-])\w+")
            select word.Value;

        Assert.Contains("WiberClient", words);
        Assert.Empty(Undocumented.Select(type => type.Split('.')[^1]).Intersect(words));
    }

    [Fact]
    public void The_console_has_every_released_verb_argument_and_option() =>
        Hold("console.txt", ReadCommand(WiberCommandLine.Create(new CommandStreams
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = TextWriter.Null,
        }), ""));

    [Fact]
    public void The_module_has_every_released_cmdlet_and_parameter() => Hold(
        "module.txt",
        from cmdlet in CmdletReader.ReadAll(typeof(ModuleCleanup).Assembly)
        from line in cmdlet.Parameters.SelectMany(ReadParameter).Concat(cmdlet.Aliases.Select(alias => $"= {alias}")).Prepend("")
        select $"{cmdlet.Name} {line}".TrimEnd());

    [Fact]
    public void A_node_has_every_released_route_and_query_parameter() => Hold(
        "routes.txt",
        node.AllRoutes.Concat(
            from route in node.Document.Operations.Keys
            from parameter in node.Document.ParameterNames(route, "query")
            select $"{route} ?{parameter}"));

    [Fact]
    public void The_documents_of_the_HTTP_API_have_every_released_property() => Hold(
        "documents.txt",
        from schema in node.Document.Schemas
        from property in ReadProperties(schema.Value)
        select $"{schema.Key}.{property}");

    [Fact]
    public async Task The_Kafka_port_advertises_every_released_request_version()
    {
        var broker = new SingleNode { HasAllPorts = true };
        try
        {
            await broker.InitializeAsync();
            using KafkaWire wire = await KafkaWire.ConnectAsync(broker);
            var response = await wire.CallAsync<ApiVersionsResponse>(ApiVersionsRequest.ApiKey, 0, new ApiVersionsRequest().Write);
            Hold(
                "kafka.txt",
                from api in response.ApiKeys
                from version in Enumerable.Range(api.MinVersion, api.MaxVersion - api.MinVersion + 1)
                select $"{KafkaApis.NameOf(api.ApiKey)} v{version}");
        }
        finally
        {
            await broker.DisposeAsync();
        }
    }

    [Fact]
    public void Every_released_setting_of_cluster_toml_is_understood()
    {
        ClusterConfig config = ClusterConfig.Load(Path.Combine(Folder(), "cluster.toml"));
        Assert.Equal(["n1", "n2", "n3"], config.Nodes.Select(each => each.Id));
    }

    private static void Hold(string file, IEnumerable<string> offered)
    {
        string? mode = Environment.GetEnvironmentVariable(Switch);
        Assert.True(mode is null or "" or Record, $"{Switch} is '{mode}', but can only be '{Record}'");
        string path = Path.Combine(Folder(), file);
        string[] released = File.Exists(path) ? File.ReadAllLines(path) : [];
        string[] current = [.. offered.Distinct()];
        Assert.NotEmpty(current);
        Assert.Empty(Steps.FindUnnamed(released.Except(current)));
        if (mode == Record)
        {
            File.WriteAllText(path, string.Concat(current.Order(StringComparer.Ordinal).Select(line => $"{line}\n")));
        }

        Assert.NotEmpty(File.ReadAllLines(path));
    }

    private static IEnumerable<string> ReadCommand(Command command, string path)
    {
        IEnumerable<string> names = command.Options.SelectMany(option => option.Aliases.Append(option.Name))
            .Concat(command.Arguments.Select((argument, i) => $"<{i}>"))
            .Append("");
        return names.Select(name => $"{path}{name}".TrimEnd())
            .Concat(command.Subcommands.SelectMany(verb =>
                verb.Aliases.Append(verb.Name).SelectMany(name => ReadCommand(verb, $"{path}{name} "))))
            .Where(line => line.Length > 0);
    }

    private static IEnumerable<string> ReadParameter(ParameterDescription parameter) =>
        parameter.Aliases.Append(parameter.Name).Select(name => $"-{name}")
            .Concat(parameter.Places.Where(place => place.Position is not null)
                .Select(place => $"[{place.Position}] -{parameter.Name}"))
            .Concat(parameter.Places.Where(place => place.TakesObjects).Select(_ => $"| -{parameter.Name}"))
            .Concat(parameter.Places.Where(place => place.TakesProperties).Select(_ => $"|. -{parameter.Name}"));

    private static IEnumerable<string> ReadProperties(JsonElement schema) => schema.ValueKind switch
    {
        JsonValueKind.Object => schema.EnumerateObject().SelectMany(member =>
            member is { Name: "properties", Value.ValueKind: JsonValueKind.Object }
                ? member.Value.EnumerateObject().SelectMany(property =>
                    ReadProperties(property.Value).Select(inner => $"{property.Name}.{inner}").Prepend(property.Name))
                : ReadProperties(member.Value)),
        JsonValueKind.Array => schema.EnumerateArray().SelectMany(ReadProperties),
        _ => [],
    };

    private static string Folder([CallerFilePath] string thisFile = "") => Path.GetDirectoryName(thisFile)!;
}
