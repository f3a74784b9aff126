using System.CommandLine;
using System.Text.Json;
using Mono.Cecil;
using Wiber.Client;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.PowerShell.Help;
using Wiber.PowerShell.Pipeline;
using Wiber.Testing;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.NodeTests.Tui;

/// <summary>Goal: no user's text controls a terminal. Method: walk all commands and cmdlets, and read a hostile group from a node.</summary>
public sealed class TerminalOutputTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const string Hostile = "a\e]0;mark\a\e[31m\r\u009b\u00ad\u202ez";

    [Fact]
    public async Task Every_command_and_cmdlet_writes_only_through_the_escaping_layer()
    {
        RootCommand root = WiberCommandLine.Create(new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });
        foreach (string[] command in ListCommands(root))
        {
            AssertEscaped(await RunAsync([.. command, "--timeout", Hostile, .. Enumerable.Repeat($"--{Hostile}", 5)]));
        }

        Assert.All(CmdletReader.ReadAll(typeof(WiberCommand).Assembly), cmdlet => Assert.True(cmdlet.Class.IsSubclassOf(typeof(WiberCommand))));

        Assert.Equal(["CommandStreams", "Panel"], FindDirectWriters(typeof(WiberCommandLine)));

        // These either escape their text, or write only paths, validated topic names and fixed cmdlet names.
        Assert.Equal(
            [
                "CommitGuard", "EphemeralClusters", "ModuleCleanup", "OutputRecord", "StartWiberClusterCommand",
                "WiberCommand", "WorkerSession",
            ],
            FindDirectWriters(typeof(WiberCommand)));
    }

    [Fact]
    public async Task Text_from_the_cluster_is_escaped_on_a_terminal_and_exact_in_JSON_and_pipes()
    {
        string[] config = ["--config", node.Http.BaseAddress!.ToString(), "--timeout", "60"];
        await RunAsync(["send", "chat", Hostile, .. config]);
        using HttpResponseMessage joined = await node.Http.PutAsJsonAsync(
            $"/v1/groups/{Uri.EscapeDataString(Hostile)}/members/w",
            new { topics = (string[])["chat"], sessionTimeoutMs = 300_000, client = Hostile });
        joined.EnsureSuccessStatusCode();

        foreach (string command in (string[])["groups", $"groups describe {Hostile}", $"groups describe unknown{Hostile}", "history chat"])
        {
            AssertEscaped(await RunAsync([.. command.Split(' '), .. config]));
        }

        string json = await RunAsync(["groups", "describe", Hostile, "--json", .. config]);
        AssertEscaped(json);
        Assert.Equal(Hostile, JsonElement.Parse(json).GetProperty("group").GetString());
        Assert.Contains(Hostile, (await ConsoleRun.OfAsync(["history", "chat", .. config])).Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_marked_sequences_and_line_breaks_pass() =>
        Assert.Equal("\r\e[Ka\r\n\tb\\r\\x1b[K", Render(TerminalWriter.EraseLine + "a\r\n\tb\r\e[K"));

    internal static string Render(string text)
    {
        using var terminal = new StringWriter();
        using var writer = new TerminalWriter(terminal);
        writer.Write(text);
        return terminal.ToString();
    }

    private static void AssertEscaped(string shown)
    {
        Assert.Contains("mark", shown, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"[\p{C}-[\n\t]]", shown.Replace("\r\n", "\n", StringComparison.Ordinal));
    }

    private static IEnumerable<string[]> ListCommands(Command parent) =>
        parent.Subcommands.SelectMany(each => ListCommands(each).Append([]).Select(rest => (string[])[each.Name, .. rest]));

    private static async Task<string> RunAsync(string[] args)
    {
        using var terminal = new StringWriter();
        var streams =
            new CommandStreams { Input = Stream.Null, Output = terminal, Error = terminal, IsOutputTerminal = true, IsErrorTerminal = true };
        await WiberCommandLine.RunAsync(args, streams, new WiberClientOptions { StatusTimeout = TestTiming.Stable.StatusTimeout }, default);
        return terminal.ToString();
    }

    private static string[] FindDirectWriters(Type inAssembly)
    {
        using var module = ModuleDefinition.ReadModule(inAssembly.Assembly.Location);
        IEnumerable<string> names =
            from type in module.GetTypes()
            from method in type.Methods.Where(each => each.HasBody)
            from called in method.Body.Instructions.Select(each => each.Operand).OfType<MethodReference>()
            where (called.DeclaringType.Name, called.Name)
                is ("Console", "Write" or "WriteLine" or "get_Out" or "get_Error" or "OpenStandardOutput" or "OpenStandardError")
                or ("View", "AddStr" or "AddRune")
                or ("Cmdlet", "WriteError" or "ThrowTerminatingError" or "WriteWarning" or "WriteVerbose" or "WriteDebug" or "WriteInformation"
                    or "WriteProgress" or "ShouldProcess" or "ShouldContinue")
            select type.FullName.Split('/')[0].Split('.')[^1];
        return [.. names.Distinct().Order(StringComparer.Ordinal)];
    }
}
