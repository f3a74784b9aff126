using System.Text;

namespace Wiber.Platform.Text;

/// <summary>
/// Makes <see cref="Console"/> output lossless. On Windows, .NET otherwise converts it to the console code page, even for files
/// and pipes, and replaces unsupported characters with question marks.
/// </summary>
internal static class StandardText
{
    /// <summary>
    /// Switches redirected output to UTF-8. A console receives UTF-16, which works with any code page, so the code page is left
    /// unchanged for later programs.
    /// </summary>
    public static void UseUnicode()
    {
        if (!OperatingSystem.IsWindows())
        {
            return;
        }

        Console.OutputEncoding = Encoding.Unicode;
        if (Console.IsOutputRedirected)
        {
            Console.SetOut(OpenUtf8(Console.OpenStandardOutput()));
        }

        if (Console.IsErrorRedirected)
        {
            Console.SetError(OpenUtf8(Console.OpenStandardError()));
        }
    }

    /// <summary>Without a mark at the beginning, and with nothing held back.</summary>
    private static TextWriter OpenUtf8(Stream stream) =>
        TextWriter.Synchronized(new StreamWriter(stream, new UTF8Encoding(false)) { AutoFlush = true });
}
