using System.Globalization;
using Wiber.Platform.Logs;
using Wiber.Protocol.Files;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// Reads a rotating log file in chunks, for readers that disconnect and resume. A cursor consists of the checksum of a file's
/// first line, which identifies the file after it was renamed, and a byte position.
/// </summary>
/// <param name="path">The path of the current file. Older files have the suffixes .1, .2 and so on.</param>
internal sealed class LogChunkReader(string path)
{
    private const int ChunkBytesMax = 64 * 1024;
    private const int HeadBytesMax = 256;

    /// <summary>Determines whether a text has the format of a cursor.</summary>
    public static bool IsCursor(string text) => TryParse(text, out _, out _);

    /// <summary>Returns the cursor before the last lines of the current file.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public string FindTail(long lineCount)
    {
        using FileStream? file = TryOpen(0);
        return file is null ? Format(0, 0) : Format(Identify(file), LogTail.FindStart(file, lineCount));
    }

    /// <summary>
    /// Reads the complete lines after a cursor, up to 64 KiB. If the cursor's file was deleted, reading continues at the start of
    /// the current file.
    /// </summary>
    /// <exception cref="ArgumentException">The text is not a cursor.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public LogChunk Read(string cursor)
    {
        if (!TryParse(cursor, out uint id, out long position))
        {
            throw new ArgumentException($"\"{cursor}\" is not a log cursor", nameof(cursor));
        }

        int next = 0;
        for (int age = 0; TryOpen(age) is { } opened; age++)
        {
            using FileStream file = opened;
            if (Identify(file) == id && position <= file.Length)
            {
                LogChunk chunk = Read(file, position);
                if (chunk.Lines.Count > 0 || age == 0)
                {
                    return chunk;
                }

                next = age - 1;
                break;
            }
        }

        using FileStream? newer = TryOpen(next);
        return newer is null ? new LogChunk { Lines = [], Cursor = cursor } : Read(newer, 0);
    }

    private static LogChunk Read(FileStream file, long position)
    {
        byte[] buffer = new byte[Math.Clamp(file.Length - position, 0, ChunkBytesMax)];
        ReadOnlySpan<byte> bytes = buffer.AsSpan(0, RandomAccess.Read(file.SafeFileHandle, buffer, position));
        var assembler = new LineAssembler();
        IReadOnlyList<string> lines = assembler.Add(bytes);
        int length = bytes.LastIndexOf((byte)'\n') + 1;
        if (length == 0 && bytes.Length == ChunkBytesMax)
        {
            // A line that is longer than a chunk is split.
            (lines, length) = ([assembler.TakeRest()!], bytes.Length);
        }

        return new LogChunk { Lines = lines, Cursor = Format(Identify(file), position + length) };
    }

    /// <summary>The first line begins with a timestamp in microseconds, so it differs between files.</summary>
    private static uint Identify(FileStream file)
    {
        Span<byte> head = stackalloc byte[HeadBytesMax];
        head = head[..RandomAccess.Read(file.SafeFileHandle, head, 0)];
        int end = head.IndexOf((byte)'\n');
        return Crc32C.Compute(end < 0 ? head : head[..end]);
    }

    private static string Format(uint id, long position) => string.Create(CultureInfo.InvariantCulture, $"{id:x8}-{position}");

    private static bool TryParse(string text, out uint id, out long position)
    {
        (id, position) = (0, 0);
        return text.Split('-') is [var first, var second]
            && uint.TryParse(first, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out id)
            && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out position);
    }

    private FileStream? TryOpen(int age)
    {
        try
        {
            return SharedFile.OpenRead(age == 0 ? path : $"{path}.{age}");
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
