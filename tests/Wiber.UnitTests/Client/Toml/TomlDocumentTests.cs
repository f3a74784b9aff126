#pragma warning disable WIBER001 // Obsolete for users, and still what it was.
using System.Text;
using Wiber.Client.Toml;

namespace Wiber.UnitTests.Client.Toml;

/// <summary>
/// Goal: the released types for TOML documents keep their promises: every kind of value, the place of each key and fault, the limits.
/// Method: small documents with a known value and a known place of everything.
/// </summary>
public sealed class TomlDocumentTests
{
    [Theory]
    [InlineData("\"a\\t\\u00e9\"", "a string", "a\té")]
    [InlineData("'C:\\data'", "a string", "C:\\data")]
    [InlineData("\"\"\"\r\na\r\n  b \\\r\n  c\"\"\"", "a string", "a\n  b c")]
    [InlineData("1_000", "an integer", 1000L)]
    [InlineData("0x7fffffffffffffff", "an integer", long.MaxValue)]
    [InlineData("-9223372036854775808", "an integer", long.MinValue)]
    [InlineData("6.5e1", "a float", 65.0)]
    [InlineData("-inf", "a float", double.NegativeInfinity)]
    [InlineData("nan", "a float", double.NaN)]
    [InlineData("true", "a boolean", true)]
    [InlineData("1979-05-27T07:32:00.1234567", "a local date-time", "1979-05-27T07:32:00.1234567")]
    [InlineData("1979-05-27", "a local date", "1979-05-27")]
    [InlineData("07:32:00.5", "a local time", "07:32:00.5000000")]
    [InlineData("1979-05-27T07:32:00.123456789", "a local date-time", "1979-05-27T07:32:00.1234567")]
    [InlineData("07:32:00.123456789", "a local time", "07:32:00.1234567")]
    [InlineData("1979-05-27 07:32:00.123456789Z", "an offset date-time", "1979-05-27T07:32:00.1234567 00:00:00 1979-05-27T07:32:00.1234567Z")]
    [InlineData("1979-05-27T23:00:00+23:00", "an offset date-time", "1979-05-27T23:00:00.0000000 23:00:00 1979-05-27T00:00:00.0000000Z")]
    [InlineData("1979-05-27 07:32:00Z", "an offset date-time", "1979-05-27T07:32:00.0000000 00:00:00 1979-05-27T07:32:00.0000000Z")]
    [InlineData("1979-05-27T00:32:00-07:00", "an offset date-time", "1979-05-27T00:32:00.0000000 -07:00:00 1979-05-27T07:32:00.0000000Z")]
    public void Every_kind_of_value_is_read(string toml, string type, object expected)
    {
        TomlValue value = Assert.Single(TomlDocument.Parse($"a = {toml}", "c.toml").Entries).Value;

        Assert.Equal(type, value.TypeName);
        Assert.Equal(expected, value switch
        {
            TomlString each => each.Value,
            TomlInteger each => each.Value,
            TomlFloat each => each.Value,
            TomlBoolean each => each.Value,
            TomlLocalDateTime each => $"{each.Value:O}",
            TomlLocalDate each => $"{each.Value:O}",
            TomlLocalTime each => $"{each.Value:O}",
            TomlOffsetDateTime each => $"{each.Local:O} {each.Offset} {each.Utc:O}",
            _ => value,
        });
    }

    [Fact]
    public void Many_times_with_many_digits_keep_their_places()
    {
        const int Count = 5_000;
        string text = string.Concat(Enumerable.Range(0, Count).Select(i => $"a{i} = 07:32:00.123456789 # {i}\n"));

        TomlTable root = TomlDocument.Parse(text, "c.toml");

        Assert.Equal(Count, root.Entries.Count);
        Assert.All(root.Entries, each => Assert.Equal(1_234_567, Assert.IsType<TomlLocalTime>(each.Value).Value.Ticks % 10_000_000));
    }

    [Fact]
    public void Tables_are_put_together_in_the_order_of_the_document()
    {
        TomlTable root = TomlDocument.Parse("a.b = 1\n[c.d]\n[[e]]\nf = {g.h = 1}\n[[e]]\n[e.i]\n[c]\nj = [1, [2]]", "c.toml");

        Assert.Equal(["a", "c", "e"], root.Entries.Select(each => each.Key));
        Assert.Equal(["d", "j"], Table(root, "c").Entries.Select(each => each.Key));
        Assert.True(root.TryGet("e", out TomlEntry? entry));
        TomlArray elements = Assert.IsType<TomlArray>(entry.Value);
        Assert.True(elements.IsArrayOfTables);
        Assert.Equal("an array of tables", elements.TypeName);
        Assert.Equal(["f", "i"], elements.Select(each => Assert.Single(Assert.IsType<TomlTable>(each).Entries).Key));
        Assert.True(Table(root, "c").TryGet("j", out TomlEntry? list));
        Assert.Equal(("an array", 2), (list.Value.TypeName, ((TomlArray)list.Value).Count));
        Assert.False(root.TryGet("E", out _));
    }

    [Fact]
    public void Keys_and_values_know_their_line_and_column()
    {
        TomlTable root = TomlDocument.Parse("\ufeff# é😀\r\n[a]\nname = 'x'\n[[node]]\n  list = [1,\n    'é😀', 3]\n", "c.toml");

        TomlTable a = Table(root, "a");
        Assert.Equal(new TomlPosition(2, 2), a.Position);
        Assert.True(a.TryGet("name", out TomlEntry? name));
        Assert.Equal(new TomlPosition(3, 1), name.KeyPosition);
        Assert.Equal(new TomlPosition(3, 8), name.Value.Position);
        Assert.True(root.TryGet("node", out TomlEntry? node));
        Assert.Equal(new TomlPosition(4, 3), node.KeyPosition);
        var element = (TomlTable)((TomlArray)node.Value)[0];
        Assert.True(element.TryGet("list", out TomlEntry? list));
        var values = (TomlArray)list.Value;
        Assert.Equal(new TomlPosition(6, 5), values[1].Position);
        Assert.Equal(new TomlPosition(6, 11), values[2].Position);
    }

    [Theory]
    [InlineData("a = 1\na = 2", "2:1: a: a is already set on line 1")]
    [InlineData("[a]\nb = 1\nc = 2\n[a.b]", "4:4: b is already set on line 2")]
    [InlineData("a = {b = 1}\na.c = 2", "2:1: a.c: a is a table set on line 1; nothing can be added to it here")]
    [InlineData("a = []\n[[a]]", "2:3: a is already set on line 1")]
    [InlineData("[n]\nport = x9", "2:8: n.port: x9 is not a valid value; strings need quotes")]
    [InlineData("host = 10.0.0.1", "1:8: host: 10.0.0.1 is not a valid value; strings need quotes")]
    [InlineData("a = [1, b]", "1:9: a: b is not a valid value; strings need quotes")]
    [InlineData("a = 09101", "1:5: a: 09101 is not a valid number because it has a leading zero; strings need quotes")]
    [InlineData("a = 2026-02-29", "1:5: a: 2026-02-29 is not a valid value; strings need quotes")]
    [InlineData("a = 9223372036854775808", "1:5: a: 9223372036854775808 does not fit into a 64-bit integer")]
    [InlineData("a = 0x8000000000000000", "1:5: a: 0x8000000000000000 does not fit into a 64-bit integer")]
    [InlineData("a = 1e999", "1:5: a: 1e999 is too large for a 64-bit float")]
    [InlineData("a = “x”", "1:5: a: expected a value, found '“', a typographic quote; replace it with \"")]
    [InlineData("a\u00a0= 1", "1:2: a: expected = after the key, found a non-ASCII space (U+00A0); replace it with a regular space")]
    [InlineData("[n]\nport = ", "2:8: n.port: expected a value, found the end of the file")]
    [InlineData("[n]\nport =\n", "2:7: n.port: expected a value, found the end of the line")]
    [InlineData("[n]\n\"po rt\" 1", "2:9: n.\"po rt\": expected = after the key, found '1'")]
    [InlineData("a = 1;", "1:6: a: expected the end of the line, found ';'")]
    [InlineData("[a", "1:3: expected ] after the table's name, found the end of the file")]
    [InlineData("a = [1\nb = 2", "2:1: a: expected , or ] in the array, found 'b'")]
    [InlineData("a = \"x\ny = \"z\"", "1:5: a: this string is not closed on its line; \" is missing")]
    [InlineData("a = '''x\ny", "1:5: a: this multi-line string is not closed; ''' is missing")]
    [InlineData("a = \"C:\\data\"", "1:9: a: invalid escape sequence; write \\\\ for a backslash, or use a literal string ('...')")]
    [InlineData("a = \"x\\", "1:5: a: this string is not closed on its line; \" is missing")]
    [InlineData("a = \"x\\u00", "1:11: a: invalid escape sequence; write \\\\ for a backslash, or use a literal string ('...')")]
    [InlineData("a = '\u0001'", "1:5: a: a control character is not allowed in a string; write it as an escape, such as \\u0001")]
    [InlineData("a = 1 # \u0001", "1:9: a: character U+0001 is not allowed in a comment")]
    [InlineData("# x\ra = 1\r", "1:4: this line ends with a lone CR; save the file with LF or CRLF line endings")]
    [InlineData("a = 1\rb = 2", "1:6: a: this line ends with a lone CR; save the file with LF or CRLF line endings")]
    [InlineData("\"\u009b.\"", "1:5: \"\\u009B.\": expected = after the key, found the end of the file")]
    public void An_error_names_file_line_column_and_key(string text, string message)
    {
        TomlException error = Assert.Throws<TomlException>(() => TomlDocument.Parse(text, "c.toml"));

        Assert.Equal($"c.toml:{message}", error.Message);
        Assert.Equal(("c.toml", new TomlPosition(error.Line, error.Column)), (error.SourceName, error.Position));
        Assert.EndsWith(error.Detail, message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_byte_that_is_not_UTF8_is_named_with_its_place()
    {
        byte[] bytes = [.. Encoding.UTF8.GetBytes("\ufeffa = 1\nb = 'é"), 0xC3, (byte)'\''];

        TomlException error = Assert.Throws<TomlException>(() => TomlDocument.Parse(bytes, "c.toml"));

        Assert.Equal("c.toml:2:7: byte 0xC3 is not valid UTF-8; save the file as UTF-8", error.Message);
    }

    [Fact]
    public void Half_of_a_surrogate_pair_is_refused_and_the_replacement_character_is_not()
    {
        Assert.Throws<TomlException>(() => TomlDocument.Parse("a = '\ud83d'", "c.toml"));
        Assert.Throws<TomlException>(() => TomlDocument.Parse("# \ude00", "c.toml"));
        TomlEntry entry = Assert.Single(TomlDocument.Parse("a = '\ud83d\ude00\ufffd' # \ufffd", "c.toml").Entries);
        Assert.Equal("\ud83d\ude00\ufffd", Assert.IsType<TomlString>(entry.Value).Value);
    }

    [Fact]
    public void Nesting_is_limited()
    {
        int depth = TomlDocument.DepthMax;
        TomlDocument.Parse($"a = {new string('[', depth)}{new string(']', depth)}", "c.toml");
        TomlDocument.Parse("a" + string.Concat(Enumerable.Repeat(".a", depth - 1)) + " = 1", "c.toml");

        string[] tooDeep =
        [
            $"a = {new string('[', 100_000)}",
            "a" + string.Concat(Enumerable.Repeat(".a", depth)) + " = 1",
            "[a" + string.Concat(Enumerable.Repeat(".a", depth)) + "]",
            "a = " + string.Concat(Enumerable.Repeat("{a = ", depth)) + "1" + new string('}', depth),
        ];
        Assert.All(tooDeep, text =>
        {
            TomlException error = Assert.Throws<TomlException>(() => TomlDocument.Parse("\n" + text, "c.toml"));
            Assert.Equal(("nested deeper than 64 levels", 2), (error.Detail, error.Line));
        });
    }

    [Fact]
    public void Size_is_limited_for_text_bytes_and_files()
    {
        string largest = "#" + new string('x', TomlDocument.SizeBytesMax - 1);
        Assert.Empty(TomlDocument.Parse(largest, "c.toml").Entries);
        Assert.Throws<TomlException>(() => TomlDocument.Parse(largest + "x", "c.toml"));
        Assert.Throws<TomlException>(() => TomlDocument.Parse(Encoding.UTF8.GetBytes(largest + "x"), "c.toml"));
        Assert.Throws<TomlException>(() => TomlDocument.Parse(largest[..^1] + "é", "c.toml"));
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, largest);
            Assert.Empty(TomlDocument.Load(path).Entries);
            File.AppendAllText(path, "x");
            Assert.Equal(path, Assert.Throws<TomlException>(() => TomlDocument.Load(path)).SourceName);
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("")]
    [InlineData("a.b \"c\" \\ \u007f\0\u001f\t\r\n é😀")]
    public void Written_keys_and_strings_read_back(string text)
    {
        TomlTable root = TomlDocument.Parse($"{TomlText.Key(text)} = {TomlText.String(text)}", "c.toml");

        TomlEntry entry = Assert.Single(root.Entries);
        Assert.Equal(text, entry.Key);
        Assert.Equal(text, Assert.IsType<TomlString>(entry.Value).Value);
    }

    private static TomlTable Table(TomlTable parent, string key)
    {
        Assert.True(parent.TryGet(key, out TomlEntry? entry));
        return Assert.IsType<TomlTable>(entry.Value);
    }
}
