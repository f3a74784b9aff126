using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Platform.Processes;

/// <summary>
/// Why a node has exited, as it records in <c>logs/exit.json</c>. The next start deletes the file, so a kill, a crash of the runtime or
/// a power cut leaves none. A node that fails before it owns its folder reports only its exit code and standard error.
/// </summary>
/// <param name="IsFailure">False after a graceful stop.</param>
/// <param name="Message">The error with its remedy, or the origin of the stop request.</param>
internal sealed record ExitReason(bool IsFailure, string Message)
{
    public const string Killed = "it recorded no exit reason, so it was killed, crashed or lost power";

    private const int CrashCharsMax = 4 * 1024;

    /// <summary>Returns null if the file is missing, torn or inaccessible.</summary>
    public static ExitReason? TryRead(string dataDirectory)
    {
        try
        {
            using var file = SharedFile.OpenRead(PathOf(dataDirectory));
            return JsonSerializer.Deserialize(file, ExitJsonContext.Default.ExitReason) is { Message: not null } reason ? reason : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or JsonException)
        {
            return null;
        }
    }

    /// <summary>For a node that is down and has no exit reason. A node that exits by itself deletes its pid file.</summary>
    public static bool WasKilled(string dataDirectory) => File.Exists(NodeFiles.PidFile(dataDirectory));

    /// <summary>Explains why a node that has run is down.</summary>
    public static string Describe(string dataDirectory)
    {
        if (TryRead(dataDirectory) is { } reason)
        {
            return reason.IsFailure ? reason.Message : $"it was stopped ({reason.Message})";
        }

        string cause = WasKilled(dataDirectory) ? Killed : "it recorded no exit reason";
        return ReadCrashLog(dataDirectory) is { Length: > 0 } text
            ? $"{cause}; its standard error has: {text}"
            : $"{cause}; see {NodeFiles.ConsoleLog(dataDirectory)}";
    }

    /// <summary>Writes the record, or deletes it for null. A failure is ignored, because the disk may be why the node exits.</summary>
    public static void Save(string dataDirectory, ExitReason? reason)
    {
        try
        {
            File.Delete(PathOf(dataDirectory));
            if (reason is not null)
            {
                File.WriteAllBytes(PathOf(dataDirectory), JsonSerializer.SerializeToUtf8Bytes(reason, ExitJsonContext.Default.ExitReason));
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // Readers then report that no reason was recorded, and name the log.
        }
    }

    private static string PathOf(string dataDirectory) => Path.Combine(dataDirectory, "logs", "exit.json");

    private static string ReadCrashLog(string dataDirectory)
    {
        try
        {
            using var reader = new StreamReader(SharedFile.OpenRead(NodeFiles.CrashLog(dataDirectory)));
            char[] text = new char[CrashCharsMax];
            return new string(text, 0, reader.ReadBlock(text)).Trim();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ExitReason))]
internal sealed partial class ExitJsonContext : JsonSerializerContext;
