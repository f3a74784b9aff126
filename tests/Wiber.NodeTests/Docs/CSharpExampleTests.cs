using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Docs;

/// <summary>Compiles each C# block of the guides, the reference and the READMEs as a program that uses the public API.</summary>
public sealed partial class CSharpExampleTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const string NoEntryPoint = "CS5001";

    private static readonly string[] Folders =
        [".", "docs/guides", "docs/reference", "Wiber.Client", "extensions/Admin", "extensions/Hosting", "extensions/Testing"];

    /// <summary>The names that the examples leave to the reader. An example's own declarations hide them.</summary>
    private static readonly SyntaxTree Context = CSharpSyntaxTree.ParseText("""
        global using System;
        global using System.Collections.Generic;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Confluent.Kafka;
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Wiber.Client;
        global using Wiber.Client.Api;
        global using Wiber.Client.Api.Groups;
        global using Wiber.Client.Consuming;
        global using Wiber.Client.Hosting;
        global using Wiber.Client.Testing;
        global using Xunit;
        global using static Reader;

        static class Reader
        {
            public static WiberClient client;
            public static GroupConsumer worker;
            public static CancellationToken stopping;
            public static WebApplicationBuilder builder;
            public static WebApplication app;
            public static IServiceCollection services;
            public static IConfiguration configuration;
            public static ITopic<Order> orders;
            public static Order order;
            public static Dictionary<string, string> headers;
            public static IJobStarter jobs;
            public static MessageContext context;
            public static CloseMonth job;
            public static Invoice[] invoices;

            public static Task RenderAsync(Message job, CancellationToken stop) => null;
            public static Task ChargeAsync(Message message, CancellationToken stop) => null;
            public static Task ChargeAsync(Order order, MessageContext context, CancellationToken stop) => null;
            public static Task RunMyServiceAsync(object addresses) => null;
            public static string[] ReadInvoices() => null;
            public static void Use(long offset, ReadOnlySpan<byte> payload) { }

            public record Order(string Id);
            public record Cleanup(int OlderThanDays);
            public record CloseMonth(string Month, int[] Invoices);
            public record Invoice(int Number);
            public record Reminder(int Invoice);
            public record Summary(string Month);
            public class Archive { public Task DeleteAsync(int days, CancellationToken stop) => null; }
            public class Handler<T> : IJobHandler<T> { public Task HandleAsync(T job, MessageContext c, CancellationToken t) => null; }
            public class CleanupHandler : Handler<Cleanup>;
            public class CloseMonthHandler(IJobStarter jobs) : Handler<CloseMonth>;
            public class Billing
            {
                public Task ChargeAsync(Order order, CancellationToken stop) => null;
                public Task<string> SendAsync(Invoice job) => null;
            }

            public class JobJson : ShopJson;
            public class ShopJson { public static System.Text.Json.Serialization.JsonSerializerContext Default; }
        }
        """);

    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        "Example",
        [Context],
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Library().IsMatch(Path.GetFileName(path)))
            .Select(path => MetadataReference.CreateFromFile(path)));

    [Fact]
    public void Every_example_compiles()
    {
        (string Page, string Code)[] examples =
        [
            .. from folder in Folders
               from page in Directory.GetFiles(Path.Combine(Root(), folder), "*.md")
               from block in Block().Matches(File.ReadAllText(page))
               where !NeedsPackageOrGenerator().IsMatch(block.Value)
               select (page, block.Groups[1].Value),
        ];

        Assert.NotEmpty(examples);
        Assert.All(examples, example => Assert.Empty(FindErrors(example.Code)));
    }

    [Fact]
    public async Task The_first_example_of_the_client_guide_prints_what_the_page_shows()
    {
        Match example = BlockWithOutput().Match(File.ReadAllText(Path.Combine(Root(), "docs", "guides", "dotnet.md")));
        string[] shown = example.Groups["output"].Value.Trim().ReplaceLineEndings("\n").Split('\n');
        string config = node.Cluster.FilePath;
        File.WriteAllText(config, $"""
            [cluster]
            name = "{node.Cluster.Name}"
            [[node]]
            id = "{node.Cluster.Nodes[0].Id}"
            host = "127.0.0.1"
            port = {node.Cluster.Nodes[0].Port}
            peer_port = {node.Cluster.Nodes[0].PeerPort}
            """);
        string code = example.Groups["code"].Value.Replace("\"cluster.toml\"", $"@\"{config}\"", StringComparison.Ordinal);

        // The current folder and the real console belong to all tests.
        const string OwnConsole = "static class Console { public static System.Action<string> WriteLine; }";
        using var image = new MemoryStream();
        CSharpCompilation compilation = Empty.RemoveAllSyntaxTrees().AddSyntaxTrees(CSharpSyntaxTree.ParseText(code + OwnConsole));
        Assert.DoesNotContain(compilation.Emit(image).Diagnostics, each => each.Severity == DiagnosticSeverity.Error);
        Assembly program = Assembly.Load(image.ToArray());
        var printed = new List<string>();
        program.GetType("Console")!.GetField("WriteLine")!.SetValue(null, (Action<string>)Print);

        Task run = Task.Run(() => program.EntryPoint!.CreateDelegate<Action<string[]>>()([]));
        await Assert.ThrowsAsync<EndOfStreamException>(() => run.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(shown, printed);

        void Print(string line)
        {
            printed.Add(line);
            if (printed.Count == shown.Length)
            {
                throw new EndOfStreamException("the example would wait for further messages");
            }
        }
    }

    [Theory]
    [InlineData("await client.PublishLaterAsync();")]
    [InlineData("""await client.PublishAsync(7, "tea");""")]
    public void A_wrong_example_is_reported(string code) => Assert.NotEmpty(FindErrors(code));

    private static IEnumerable<Diagnostic> FindErrors(string code)
    {
        // A method without its class becomes a local function.
        SyntaxTree example = CSharpSyntaxTree.ParseText(code.Replace("\npublic async ", "\nasync ", StringComparison.Ordinal));
        return Empty.AddSyntaxTrees(example).GetDiagnostics().Where(each => each is { Severity: DiagnosticSeverity.Error, Id: not NoEntryPoint });
    }

    private static string Root([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", ".."));

    [GeneratedRegex("```csharp(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(@"```csharp(?<code>[^`]*)```\s*```text(?<output>[^`]*)```")]
    private static partial Regex BlockWithOutput();

    [GeneratedRegex(@"AddOpenTelemetry|\[JsonSerializable")]
    private static partial Regex NeedsPackageOrGenerator();

    [GeneratedRegex(@"^(System|netstandard|Microsoft\.(AspNetCore|Extensions)|Wiber\.(Admin|Client|Protocol)|Confluent|xunit\.v3\.(core|assert|common))\.")]
    private static partial Regex Library();
}
