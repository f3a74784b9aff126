using System.Globalization;
using Wiber.Platform.Files;

namespace Wiber.Admin.Services;

/// <summary>Generates units from the template in <c>deploy/systemd</c>.</summary>
internal static class SystemdUnit
{
    private const string Template = "wiber@.service";
    private const string Command = "ExecStart";

    /// <summary>The settings that a user's manager supports: it can neither switch users nor sandbox a service.</summary>
    private static readonly string[] ForUsers =
    [
        "Description", "StartLimitIntervalSec", "StartLimitBurst", "Type", Command, "ExecReload", "UMask", "TimeoutStartSec",
        "TimeoutStopSec", "Restart", "RestartSec", "RestartPreventExitStatus", "SyslogLevel", "LimitNOFILE", "WantedBy", "Environment",
    ];

    /// <summary>Returns the unit of one node.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="isForUser">True for a per-user unit.</param>
    /// <param name="writable">A directory outside the data directory that the sandbox must not make read-only, or null.</param>
    /// <param name="data">The node's data directory, or null for that of the template.</param>
    /// <param name="markers">The directory of the <see cref="MemberMarker"/>, or null for that of the template.</param>
    public static string Write(
        IReadOnlyList<string> command, bool isForUser, string? writable = null, string? data = null, string? markers = null)
    {
        using var reader = new StreamReader(typeof(SystemdUnit).Assembly.GetManifestResourceStream(Template)!);

        // The instructions for a manual installation precede the first section.
        IEnumerable<string> lines = reader.ReadToEnd().ReplaceLineEndings("\n").Split('\n').SkipWhile(line => !line.StartsWith('['));
        if (isForUser)
        {
            lines = lines
                .Where(line => line.StartsWith('[') || ForUsers.Contains(line.Split('=')[0]))
                .Select(line => line.StartsWith("WantedBy=", StringComparison.Ordinal) ? "WantedBy=default.target\n" : line);
        }

        return "# Written by `wiber service install`.\n" + string.Join('\n', lines.Select(line => line.Split('=')[0] switch
        {
            Command => WriteStart(command, isForUser ? null : writable),
            "RequiresMountsFor" when data is not null => $"RequiresMountsFor=\"{Escape(data)}\"",
            "Environment" when markers is not null => $"Environment=\"{MemberMarker.Variable}={Escape(markers)}\"",
            _ => line,
        }));
    }

    /// <summary>Returns the settings that run a command and let it write to a directory.</summary>
    public static string WriteStart(IReadOnlyList<string> command, string? writable)
    {
        // systemd rejects quotes, backslashes and control characters in the program's path, and does not unescape $$ there.
        bool needsShell = command[0].Any(letter => letter is '"' or '\'' or '\\' or '$' || char.IsControl(letter));
        string[] words = needsShell ? ["/bin/sh", "-c", "exec \"$0\" \"$@\"", .. command] : [.. command];
        string start = $"{Command}={string.Join(' ', words.Select(Quote))}";
        if (writable is not null && !writable.Any(char.IsControl))
        {
            // This setting expands specifiers, but not variables.
            start += $"\nReadWritePaths=\"-{Escape(writable)}\"";
        }

        return start;
    }

    /// <summary>Parses a unit, followed by its drop-ins.</summary>
    public static InstalledService Read(string text, string instance)
    {
        string[] lines = text.Replace("\\\n", " ", StringComparison.Ordinal).Split('\n', StringSplitOptions.TrimEntries);
        string? Find(string key) =>
            lines.LastOrDefault(line => line.StartsWith($"{key}=", StringComparison.Ordinal))?[(key.Length + 1)..];
        return new InstalledService(
            Find("User") is { Length: > 0 } user ? user : null, CommandWords.SplitSystemd(Find(Command) ?? "", instance));
    }

    /// <summary>Quotes a word of a command line for systemd.service(5).</summary>
    private static string Quote(string word)
    {
        string escaped = Escape(word).Replace("$", "$$", StringComparison.Ordinal);
        return escaped == word && !word.Any(letter => char.IsWhiteSpace(letter) || letter is '\'' or ';') ? word : $"\"{escaped}\"";
    }

    /// <summary>Escapes a path for use between quotation marks.</summary>
    public static string Escape(string word) => string.Concat(word.Select(letter => letter switch
    {
        '\\' or '"' => $"\\{letter}",
        '%' => "%%",
        < ' ' or '\x7f' => string.Create(CultureInfo.InvariantCulture, $"\\x{(int)letter:x2}"),
        _ => letter.ToString(),
    }));
}
