using System.Text;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>What an isolated process reports to its worker. Each report has two texts, which are null unless stated.</summary>
internal enum ReportKind : byte
{
    /// <summary>The runspace is open, so the time limit begins.</summary>
    Started,

    /// <summary>A line of the handler's output, and its prefix.</summary>
    Output,

    /// <summary>A line of the handler's warnings, and its prefix.</summary>
    Warning,
    Print,
    Progress,
    KeptText,
    KeptRecord,

    /// <summary>The delay, in the constant format of a TimeSpan.</summary>
    Postponement,
    PermanentError,
    SkippedCommand,

    /// <summary>The process is exiting during the script. The texts are those of <see cref="Ended"/>, if the exit code is 0.</summary>
    Exiting,

    /// <summary>The reason of the failure or null, and its detail.</summary>
    Ended,
}

/// <summary>Sends a report to the worker. Thread-safe.</summary>
internal delegate void Reporter(ReportKind kind, string? text = null, string? detail = null);

/// <summary>The encoding on the pipe of an isolated process. Both ends run the same build.</summary>
internal static class Frames
{
    /// <summary>The default encoding of a <see cref="BinaryWriter"/> throws at an unpaired surrogate.</summary>
    public static byte[] Encode(Action<BinaryWriter> write)
    {
        using var buffer = new MemoryStream();
        using var writer = new BinaryWriter(buffer, Encoding.UTF8);
        write(writer);
        return buffer.ToArray();
    }

    public static void WriteOptional(this BinaryWriter writer, string? text)
    {
        writer.Write(text is not null);
        writer.Write(text ?? "");
    }

    public static string? ReadOptional(this BinaryReader reader) =>
        (reader.ReadBoolean(), reader.ReadString()) is (true, var text) ? text : null;

    public static void WriteBytes(this BinaryWriter writer, byte[] bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    public static byte[] ReadBytes(this BinaryReader reader) => reader.ReadBytes(reader.ReadInt32());

    public static void WriteList<T>(this BinaryWriter writer, IReadOnlyCollection<T> items, Action<T> write)
    {
        writer.Write(items.Count);
        foreach (T item in items)
        {
            write(item);
        }
    }

    public static T[] ReadList<T>(this BinaryReader reader, Func<T> read)
    {
        var items = new T[reader.ReadInt32()];
        for (int index = 0; index < items.Length; index++)
        {
            items[index] = read();
        }

        return items;
    }
}
