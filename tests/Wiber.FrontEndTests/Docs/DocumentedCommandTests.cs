using System.CommandLine;
using System.CommandLine.Parsing;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Docs;

/// <summary>The CLI's parser accepts every <c>wiber</c> command of the manual, in blocks and in prose.</summary>
public sealed partial class DocumentedCommandTests
{
    private readonly RootCommand _root = WiberCommandLine.Create(
        new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });

    [Fact]
    public void Every_command_parses()
    {
        string[] errors =
        [
            .. Directory.GetFiles(Path.Combine(Root(), "docs"), "*.md", SearchOption.AllDirectories)
                .Append(Path.Combine(Root(), "README.md"))
                .SelectMany(page => FindErrors(File.ReadAllText(page)).Select(error => $"{Path.GetFileName(page)}: {error}")),
        ];

        Assert.True(errors.Length == 0, string.Join('\n', errors));
    }

    [Theory]
    [InlineData("Run `wiber publish`.")]
    [InlineData("Run `sudo wiber groups\nshow NAME`.")]
    [InlineData("Run `wiber init && wiber send --lines`.")]
    [InlineData("Run `wiber topics create NAME --partitions many`.")]
    [InlineData("```sh\nwiber topics create    # orders\n```")]
    [InlineData("```sh\nwiber status \\\n  --all\n```")]
    [InlineData("Run:\n\n    wiber topics create\n")]
    public void A_wrong_command_is_reported(string markdown) => Assert.NotEmpty(FindErrors(markdown));

    [Fact]
    public void An_example_without_its_Kafka_properties_file_is_a_usage_error() => Assert.Contains(
        _root.Parse("topics --kafka missing.properties").Errors,
        error => error.Message.Contains("missing.properties", StringComparison.Ordinal));

    /// <summary>Skips usage lines, and "wiber is", a column of the benchmarks.</summary>
    private IEnumerable<string> FindErrors(string markdown) =>
        from code in Code().Matches(markdown.ReplaceLineEndings("\n").Replace("\\\n", " ", StringComparison.Ordinal))
        let isProse = code.Groups["span"].Success
        from call in Call().Matches(isProse ? code.Groups["span"].Value.Replace('\n', ' ') : code.Groups["block"].Value)
        where call.Value != "wiber is" && !call.Value.EndsWith("[options]", StringComparison.Ordinal)
        from error in Parse([.. call.Groups["word"].Captures.Select(word => word.Value.Trim('"', '\'', '[', ']'))], isProse)
        select $"{call.Value}: {error}";

    /// <summary>Prose may omit required arguments and values, and a placeholder can stand for any of them.</summary>
    private IEnumerable<string> Parse(string[] words, bool isProse)
    {
        // The parser opens a Kafka properties file, so a broker address stands in for it.
        words = [.. words.Select(word => word.EndsWith(".properties", StringComparison.Ordinal) ? "localhost:9092" : word)];
        ParseResult parsed = _root.Parse(words, new ParserConfiguration { ResponseFileTokenReplacer = null });
        bool isComplete = !isProse && !words.Any(Placeholder().IsMatch);

        // The parser takes an unknown option for an argument, if the command has one.
        IEnumerable<string> unknown = parsed.Tokens
            .TakeWhile(token => token.Type != TokenType.DoubleDash)
            .Where(token => token.Type == TokenType.Argument && token.Value.StartsWith("--", StringComparison.Ordinal))
            .Select(token => token.Value)
            .Union(parsed.UnmatchedTokens.Where(word => word is not ("COMMAND" or ['$', ..])));
        return parsed.Errors
            .Where(error => isComplete || (error.SymbolResult is not (null or CommandResult)
                && error.SymbolResult.Tokens.Any(token => !Placeholder().IsMatch(token.Value))))
            .Select(error => error.Message)
            .Concat(unknown.Select(word => $"{word} is unknown"));
    }

    private static string Root([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", ".."));

    [GeneratedRegex(@"```(?<block>.*?)```|`(?<span>[^`]+)`|\n(?<block>(\n {4}[^\n]+)+)", RegexOptions.Singleline)]
    private static partial Regex Code();

    /// <summary>A call ends at a shell operator or a comment. In help text, two spaces start a comment.</summary>
    [GeneratedRegex(
        """(?<=(^|[|&;$]|\$\(|sudo|\w=\S+) *)wiber(( | +(?=--))(?!\d>)(?<word>("[^"\n]*"|'[^'\n]*'|[^\s|&;()<>#\\])+))+""",
        RegexOptions.Multiline)]
    private static partial Regex Call();

    [GeneratedRegex(@"^[A-Z]+$|\$|\.\.\.")]
    private static partial Regex Placeholder();
}
