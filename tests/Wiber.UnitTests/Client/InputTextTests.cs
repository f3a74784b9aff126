using System.IO.Pipelines;
using System.Text;
using Wiber.Client.Text;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: text is the same whichever way it was saved, and what cannot be known is refused with its line. Method: one text in all
/// encodings, in memory, in files and in streams that hand out a few bytes at a time.
/// </summary>
public sealed class InputTextTests
{
    private const string Text = "é 😀\r\nzwei\n";

    public static TheoryData<string, byte[]> Encodings => new()
    {
        { "UTF-8", Encoding.UTF8.GetBytes(Text) },
        { "UTF-8 with a mark", Marked(Encoding.UTF8) },
        { "UTF-16, as Windows PowerShell and Notepad save it", Marked(Encoding.Unicode) },
        { "UTF-16 without a mark", Encoding.Unicode.GetBytes(Text) },
        { "UTF-16, the other byte first", Marked(Encoding.BigEndianUnicode) },
        { "UTF-32", Marked(Encoding.UTF32) },
    };

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task Text_is_the_same_in_every_encoding(string name, byte[] saved)
    {
        Encoding encoding = InputText.FindEncoding(saved);

        Assert.Equal((name, Text), (name, InputText.Decode(saved)));
        Assert.Equal(Text, Encoding.UTF8.GetString(InputText.ToUtf8(saved)));
        Assert.Equal(saved, (byte[])[.. encoding.Preamble, .. encoding.GetBytes(Text)]);
        foreach (int pieceBytes in (int[])[1, 3, 1000])
        {
            using var reader = new StreamReader(
                await InputText.ToUtf8Async(new PieceStream(saved, pieceBytes), CancellationToken.None), new UTF8Encoding(false, true));
            Assert.Equal(Text, await reader.ReadToEndAsync());
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("x")]
    [InlineData("\ufeff")]
    public async Task The_shortest_texts_are_texts_too(string text)
    {
        byte[] saved = Encoding.UTF8.GetBytes(text);
        using var reader = new StreamReader(await InputText.ToUtf8Async(new MemoryStream(saved), CancellationToken.None));

        Assert.Equal(text.TrimStart('\ufeff'), InputText.Decode(saved));
        Assert.Equal(text.TrimStart('\ufeff'), await reader.ReadToEndAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_comes_can_be_read_at_once(bool isUtf16)
    {
        Encoding encoding = isUtf16 ? Encoding.Unicode : Encoding.UTF8;
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(isUtf16 ? encoding.GetPreamble() : []);
        await pipe.Writer.WriteAsync(encoding.GetBytes("\n"));
        Stream text = await InputText.ToUtf8Async(pipe.Reader.AsStream(), CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
        foreach (string line in (string[])["\n", "two\n"])
        {
            byte[] buffer = new byte[100];
            int length = await text.ReadAtLeastAsync(buffer, line.Length).AsTask().WaitAsync(TimeSpan.FromSeconds(60));
            Assert.Equal(line, Encoding.UTF8.GetString(buffer, 0, length));
            await pipe.Writer.WriteAsync(encoding.GetBytes("two\n"));
        }
    }

    [Fact]
    public void An_old_code_page_is_named_with_the_line_and_the_way_out()
    {
        TextEncodingException error = Assert.Throws<TextEncodingException>(
            () => InputText.Decode([.. "eins\nzwei é\ndr"u8, 0xe9, .. "i\n"u8]));

        Assert.Equal(3, error.Line);
        Assert.StartsWith("line 3: byte 0xE9 is not UTF-8", error.Message);
        Assert.Contains("Windows-1252", error.Message);
    }

    [Fact]
    public void Half_a_character_of_utf_16_is_refused_too()
    {
        TextEncodingException error = Assert.Throws<TextEncodingException>(() => InputText.Decode([0xff, 0xfe, .. "a\0\n\0b"u8]));

        Assert.Equal((2, true), (error.Line, error.Message.Contains("utf-16", StringComparison.Ordinal)));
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
