using System.Text;
using Wiber.Protocol.Text;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: text is the same whichever way it was saved, and what cannot be known is refused with its line. Method: one text in all
/// encodings, in memory and in files. SavedInputTests has the streams.
/// </summary>
public sealed class InputTextTests
{
    private const string Text = "é 😀\r\nzwei\n";

    public static TheoryData<string, byte[]> Encodings => new()
    {
        { "UTF-8", Encoding.UTF8.GetBytes(Text) },
        { "UTF-8 with a mark", Marked(Encoding.UTF8) },
        { "UTF-16, as Windows PowerShell and Notepad save it", Marked(Encoding.Unicode) },
        { "UTF-16, the other byte first", Marked(Encoding.BigEndianUnicode) },
        { "UTF-32", Marked(Encoding.UTF32) },
    };

    [Theory]
    [MemberData(nameof(Encodings))]
    public void Text_is_the_same_in_every_encoding(string name, byte[] saved)
    {
        Assert.Equal((name, Text), (name, InputText.Decode(saved)));
        Assert.Equal(saved, InputText.EncodeLike(Text, saved));
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("x")]
    [InlineData("\ufeff")]
    [InlineData("\ufffd")]
    [InlineData("\uffff")]
    [InlineData("\ufeff\ufffd")]
    public void The_shortest_texts_are_texts_too(string text) =>
        Assert.Equal(text.TrimStart('\ufeff'), InputText.Decode(Encoding.UTF8.GetBytes(text)));

    [Theory]
    [InlineData("610A" + "C3A90A" + "64E9690A", 3, "Windows-1252")]
    [InlineData("EFBBBF" + "610A" + "E90A", 2, "Windows-1252")]
    [InlineData("610A" + "C3", 2, "not valid UTF-8")]
    [InlineData("FFFE" + "61000A00" + "62", 2, "convert it to UTF-8")]
    [InlineData("61000A006200", 1, "UTF-16 without a byte order mark")]
    [InlineData("0061000A0062", 1, "UTF-16 without a byte order mark")]
    public void Any_other_encoding_is_rejected_with_its_line_and_the_cause(string hex, int line, string cause)
    {
        TextEncodingException error = Assert.Throws<TextEncodingException>(() => InputText.Decode(Convert.FromHexString(hex)));

        Assert.Equal(line, error.Line);
        Assert.Contains(cause, error.Message);
    }

    [Fact]
    public void An_endless_file_is_read_no_further_than_it_may_be()
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, "12345");
            Assert.Equal("12345", InputText.ReadFile(path, 5));
            Assert.Contains("larger than the limit of 4 bytes", Assert.Throws<IOException>(() => InputText.ReadFile(path, 4)).Message);
            Assert.Throws<IOException>(() => InputText.ReadFile("/dev/zero", 1000));
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static byte[] Marked(Encoding encoding) => [.. encoding.GetPreamble(), .. encoding.GetBytes(Text)];
}

/// <summary>Gives a few bytes at a time, as a slow pipe does.</summary>
internal sealed class PieceStream(byte[] content, int pieceBytes) : MemoryStream(content)
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        base.ReadAsync(buffer[..Math.Min(buffer.Length, pieceBytes)], cancellationToken);
}
