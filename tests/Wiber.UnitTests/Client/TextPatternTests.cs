using System.Text;
using Wiber.Fixtures;
using Wiber.Protocol.Text;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: a text is found wherever it is and nowhere else, ignoring case. Method: random
/// texts of few letters, so that beginnings repeat, compared with the framework's search; and single cases.
/// </summary>
public sealed class TextPatternTests
{
    [Fact]
    public void It_finds_what_the_framework_finds()
    {
        var random = new Random(1);
        for (int round = 0; round < SeededSearch.Scale(200_000); round++)
        {
            string text = Random(random, random.Next(30));
            string wanted = Random(random, random.Next(1, 6));

            bool found = new TextPattern(Encoding.UTF8.GetBytes(wanted)).IsIn(Encoding.UTF8.GetBytes(text));

            Assert.True(found == text.Contains(wanted, StringComparison.OrdinalIgnoreCase), $"'{wanted}' in '{text}'");
        }
    }

    [Theory]
    [InlineData("HERR MÜLLER", "müller", true)]
    [InlineData("ПРИВЕТ", "привет", true)]
    [InlineData("\U00010400", "\U00010428", true)]
    [InlineData("Ä", "a", false)]
    [InlineData("GRÖSSE ÄNDERN", "gr\u00d6sse", true)]
    [InlineData("[", "{", false)]
    [InlineData("@", "`", false)]
    [InlineData("", "a", false)]
    [InlineData("漢字 and Kanji", "字 AND k", true)]
    public void Only_the_case_of_letters_is_ignored(string text, string wanted, bool isThere) =>
        Assert.Equal(isThere, new TextPattern(Encoding.UTF8.GetBytes(wanted)).IsIn(Encoding.UTF8.GetBytes(text)));

    [Theory]
    [InlineData("""{"name":"M\u00fcller"}""", "müller", true)]
    [InlineData("""{"name":"M\u00FCller"}""", "M\\u00fcller", true)]
    [InlineData("""[{"\u003Cb\u003E":1}]""", "<b>", true)]
    [InlineData(""" "\ud83d\ude00 a\/b \"c\"" """, "\U0001F600 a/b \"c\"", true)]
    [InlineData("""{"path":"C:\\temp"}""", @"C:\temp", true)]
    [InlineData("""{"name":"M\\u00fcller"}""", "Müller", false)]
    [InlineData("""["M\u00fc","ller"]""", "Müller", false)]
    [InlineData("""M\u00fcller""", "Müller", false)]
    [InlineData("""[INFO] M\u00fcller [x]""", "Müller", false)]
    [InlineData("""["\ud800"]""", "x", false)]
    public void The_escapes_of_JSON_stand_for_their_characters(string text, string wanted, bool isThere) =>
        Assert.Equal(isThere, new TextPattern(Encoding.UTF8.GetBytes(wanted)).IsIn(Encoding.UTF8.GetBytes(text)));

    [Fact]
    public void An_empty_text_is_refused() => Assert.Throws<ArgumentOutOfRangeException>(() => new TextPattern([]));

    private static string Random(Random random, int chars) =>
        string.Create(chars, random, static (span, source) => source.GetItems<char>("abAäÄσςΣ", span));
}
