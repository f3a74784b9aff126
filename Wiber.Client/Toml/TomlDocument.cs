using System.Buffers;
using System.ComponentModel;
using System.Text;
using System.Text.Unicode;
using Wiber.Client.Files;

namespace Wiber.Client.Toml;

/// <summary>
/// Reads TOML documents (https://toml.io) and keeps the line and column of every key and value.
/// Documents are at most <see cref="SizeBytesMax"/> bytes and nest at most <see cref="DepthMax"/> levels.
/// </summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TomlDocument
{
    /// <summary>The maximum size of a document in UTF-8 bytes.</summary>
    public const int SizeBytesMax = 1 << 20;

    /// <summary>The maximum nesting depth of tables and arrays, counting every key part.</summary>
    public const int DepthMax = 64;

    private const char ByteOrderMark = '\uFEFF';

    /// <summary>Parses a document from text.</summary>
    /// <param name="text">The document. A leading byte order mark is skipped.</param>
    /// <param name="sourceName">The name that error messages begin with.</param>
    /// <exception cref="TomlException">The text is not valid TOML or exceeds a limit.</exception>
    public static TomlTable Parse(string text, string sourceName)
    {
        ArgumentNullException.ThrowIfNull(text);
        ArgumentNullException.ThrowIfNull(sourceName);
        RefuseLargerThanLimit(Encoding.UTF8.GetByteCount(text), sourceName);
        return new TomlReader(text.StartsWith(ByteOrderMark) ? text[1..] : text, sourceName).Read();
    }

    /// <summary>Parses a document from UTF-8 bytes.</summary>
    /// <param name="utf8">The document. A leading byte order mark is skipped.</param>
    /// <param name="sourceName">The name that error messages begin with.</param>
    /// <exception cref="TomlException">The bytes are not valid UTF-8 or TOML, or exceed a limit.</exception>
    public static TomlTable Parse(ReadOnlySpan<byte> utf8, string sourceName)
    {
        ArgumentNullException.ThrowIfNull(sourceName);
        RefuseLargerThanLimit(utf8.Length, sourceName);
        char[] buffer = new char[utf8.Length];
        OperationStatus status = Utf8.ToUtf16(
            utf8, buffer, out int bytesRead, out int charsWritten, replaceInvalidSequences: false);
        string text = new(buffer, 0, charsWritten);
        return status == OperationStatus.Done
            ? Parse(text, sourceName)
            : throw new TomlException(
                sourceName, EndOf(text), null, $"byte 0x{utf8[bytesRead]:X2} is not valid UTF-8; save the file as UTF-8");
    }

    /// <summary>Parses a document from a file.</summary>
    /// <exception cref="TomlException">The file is not valid TOML or exceeds a limit.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static TomlTable Load(string path)
    {
        using FileStream file = SharedFile.OpenRead(path);

        // One byte more than the limit, so that an endless file (a pipe, a device) is refused and not read to its end.
        byte[] buffer = new byte[SizeBytesMax + 1];
        int size = file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        return Parse(buffer.AsSpan(0, size), path);
    }

    private static void RefuseLargerThanLimit(int sizeBytes, string sourceName)
    {
        if (sizeBytes > SizeBytesMax)
        {
            throw new TomlException(sourceName, new TomlPosition(1, 1), null,
                $"the TOML document is larger than the limit of {SizeBytesMax} bytes");
        }
    }

    private static TomlPosition EndOf(string text)
    {
        string line = text[(text.LastIndexOf('\n') + 1)..].TrimStart(ByteOrderMark);
        return new TomlPosition(text.Count(each => each == '\n') + 1, line.EnumerateRunes().Count() + 1);
    }
}

/// <summary>What users of the types of this namespace are told.</summary>
internal static class Obsoletion
{
    public const string Id = "WIBER001";

    public const string Message = "Use a TOML library such as Tomlyn to read TOML, and ClusterConfig to read cluster.toml.";
}
