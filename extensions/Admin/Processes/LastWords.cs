using System.Text;
using Wiber.Client.Files;
using Wiber.Client.Logs;

namespace Wiber.Client.Processes;

/// <summary>Determines from a node's log files why it exited.</summary>
internal static class LastWords
{
    private const int LinesMax = 50;
    private const int CrashCharsMax = 4 * 1024;
    private const string CriticalMark = " CRT ";

    /// <summary>
    /// Returns the node's last critical log message, or else the runtime's crash output, or else the path of the log.
    /// </summary>
    /// <param name="dataDirectory">The node's own data directory, whose name is the node ID.</param>
    public static string Of(string dataDirectory)
    {
        try
        {
            // After a rotation, a crash can precede the first line of the new file.
            string path = NodeFiles.ConsoleLog(dataDirectory);
            string? logged = File.Exists(path)
                ? new LogFollower(path).ReadTail(LinesMax).LastOrDefault(line => line.Contains(CriticalMark, StringComparison.Ordinal))
                : null;
            if (logged is not null)
            {
                return logged[(logged.IndexOf(CriticalMark, StringComparison.Ordinal) + CriticalMark.Length)..];
            }

            if (ReadCrash(NodeFiles.CrashLog(dataDirectory)) is { Length: > 0 } crash)
            {
                return crash;
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return $"cannot read the node's log: {error.Message}";
        }

        return $"no reason was logged; see {NodeFiles.ConsoleLog(dataDirectory)}";
    }

    private static string ReadCrash(string path)
    {
        if (!File.Exists(path))
        {
            return "";
        }

        using var file = SharedFile.OpenRead(path);
        using var reader = new StreamReader(file, Encoding.UTF8);
        char[] text = new char[CrashCharsMax];
        return new string(text, 0, reader.ReadBlock(text)).Trim();
    }
}
