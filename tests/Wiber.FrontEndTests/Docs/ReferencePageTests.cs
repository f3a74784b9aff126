using System.Runtime.CompilerServices;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Docs;

/// <summary>The reference pages match the help that they are generated from. WIBER_DOCS=write regenerates them.</summary>
public sealed class ReferencePageTests
{
    private const string Switch = "WIBER_DOCS";
    private const string Write = "write";
    private const string Regenerate =
        $"{Switch}={Write} dotnet test tests/Wiber.FrontEndTests -c Release --filter {nameof(ReferencePageTests)}";

    private const string Notice = $"<!-- Generated. Edit the help in the source, then run: {Regenerate} -->";

    [Fact]
    public void The_cmdlet_reference_is_up_to_date() =>
        Verify("cmdlets.md", CmdletReference.Render(CmdletReader.ReadAll(typeof(ModuleCleanup).Assembly)));

    [Fact]
    public void The_command_reference_is_up_to_date() =>
        Verify("commands.md", CommandReference.Render(WiberCommandLine.Create(new CommandStreams
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = TextWriter.Null,
        })));

    private static void Verify(string page, IEnumerable<string> blocks)
    {
        string? mode = Environment.GetEnvironmentVariable(Switch);
        Assert.True(mode is null or "" or Write, $"{Switch} is '{mode}', but can only be '{Write}'");

        string path = Path.Combine(Root(), "docs", "reference", page);
        string expected = (string.Join("\n\n", blocks.Prepend(Notice)) + "\n").ReplaceLineEndings("\n");
        if (mode == Write)
        {
            File.WriteAllText(path, expected);
        }

        string actual = File.ReadAllText(path).ReplaceLineEndings("\n");
        int line = actual.AsSpan(0, actual.AsSpan().CommonPrefixLength(expected)).Count('\n') + 1;
        Assert.True(actual == expected, $"docs/reference/{page} differs from the help at line {line}. Run: {Regenerate}");
    }

    private static string Root([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", ".."));
}
