using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Wiber.Client.Configuration;
using Wiber.Platform.Logs;

namespace Wiber.Node.Host;

/// <summary>
/// The node's log: a line an event, written by a thread of its own so that no one who logs waits for the disk. Old lines are kept
/// in numbered files and
/// bounded in size; when lines come faster than the disk takes them, or it takes none because it is full, the newest are dropped and
/// counted.
/// </summary>
internal sealed class LogFile : IAsyncDisposable
{
    private const int LinesMax = 8_192;
    private const long FileBytesMax = 16 * 1024 * 1024;
    private const int FilesMax = 4;
    private const int BlockCharsMax = 256 * 1024;

    /// <summary>How often a file that cannot be written is tried again.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Channel<(string Text, LogLevel Level)> _lines;
    private readonly string _path;
    private readonly RotatingFile _file;
    private readonly TextWriter? _copy;
    private readonly Task _writing;
    private readonly TaskCompletionSource _closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _dropped;

    /// <param name="path">The file; its folder is created.</param>
    /// <param name="copy">Where the lines go as well, such as the terminal of a node in the foreground.</param>
    /// <param name="format">How the lines are written.</param>
    public LogFile(string path, TextWriter? copy, LogFormat format = LogFormat.Text)
    {
        Format = format;
        _path = path;
        _file = new RotatingFile(path, FileBytesMax, FilesMax);
        _copy = copy;
        _lines = Channel.CreateBounded<(string, LogLevel)>(
            new BoundedChannelOptions(LinesMax) { SingleReader = true, FullMode = BoundedChannelFullMode.DropWrite },
            _ => Interlocked.Increment(ref _dropped));
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        _writing = Task.Run(WriteAsync);
    }

    /// <summary>How the lines are written.</summary>
    public LogFormat Format { get; }

    /// <summary>Whether the copy goes to the <see cref="Journal"/>, and has a priority on each line.</summary>
    public bool CopiesToJournal { get; init; }

    /// <inheritdoc cref="RotatingFile.MayRotate"/>
    public Func<bool> MayRotate { init => _file.MayRotate = value; }

    /// <inheritdoc cref="RotatingFile.OnReopened"/>
    public Action? OnReopened { init => _file.OnReopened = value; }

    public void Write(string line, LogLevel level = LogLevel.Information) => _lines.Writer.TryWrite((line, level));

    /// <summary>Writes what is still queued and closes the file.</summary>
    public async ValueTask DisposeAsync()
    {
        _lines.Writer.TryComplete();
        _closing.TrySetResult();
        await _writing;
    }

    private async Task WriteAsync()
    {
        while (await _lines.Reader.WaitToReadAsync())
        {
            StringBuilder? journal = CopiesToJournal ? new StringBuilder() : null;
            string block = TakeBlock(journal);
            if (_copy is not null)
            {
                await _copy.WriteOrDropAsync(journal?.ToString() ?? block);
            }

            await WriteBlockAsync(Encoding.UTF8.GetBytes(block));
        }

        _file.Dispose();
    }

    /// <summary>
    /// Writes lines as soon as the file can be written. A node on a full disk goes on without; when there is room again, its log tells
    /// what happened meanwhile.
    /// </summary>
    private async Task WriteBlockAsync(byte[] block)
    {
        bool isTold = false;
        while (!await TryWriteAsync(block, isTold))
        {
            isTold = true;
            if (_closing.Task.IsCompleted)
            {
                return;
            }

            await Task.WhenAny(_closing.Task, Task.Delay(RetryInterval));
        }
    }

    private string TakeBlock(StringBuilder? journal)
    {
        var text = new StringBuilder();
        long dropped = Interlocked.Exchange(ref _dropped, 0);
        if (dropped > 0)
        {
            var lost = new LogEvent(LogLevel.Warning, "log", $"dropped {dropped} log lines");
            Add(LogLine.Format(Format, lost), lost.Level);
        }

        while (text.Length < BlockCharsMax && _lines.Reader.TryRead(out (string Text, LogLevel Level) line))
        {
            Add(line.Text, line.Level);
        }

        return text.ToString();

        void Add(string line, LogLevel level)
        {
            text.Append(line).Append('\n');
            journal?.Append(Journal.PrefixOf(level)).Append(line).Append('\n');
        }
    }

    private async Task<bool> TryWriteAsync(byte[] block, bool isTold)
    {
        try
        {
            _file.Append(block);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            if (!isTold)
            {
                await Console.Error.WriteOrDropAsync($"cannot write {_path}: {exception.Message}{Environment.NewLine}");
            }

            return false;
        }
    }
}

/// <summary>Leads Microsoft.Extensions.Logging into the node's log file.</summary>
internal sealed class LogFileProvider(LogFile file) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => new FileLogger(file, categoryName);

    public void Dispose()
    {
        // The file belongs to the host, which closes it after everything that may still log.
    }

    private sealed class FileLogger(LogFile file, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            string text = formatter(state, exception);
            var happened = new LogEvent(logLevel, category, exception is null ? text : $"{text}: {exception}")
            {
                Fields = state as IReadOnlyList<KeyValuePair<string, object?>> ?? [],
            };
            file.Write(LogLine.Format(file.Format, happened), logLevel);
        }
    }
}

/// <summary>Something that is to be logged.</summary>
/// <param name="Level">How bad it is.</param>
/// <param name="Source">Who logs it.</param>
/// <param name="Text">What happened, for people.</param>
internal sealed record LogEvent(LogLevel Level, string Source, string Text)
{
    public DateTime Time { get; } = DateTime.UtcNow;

    /// <summary>The values in the text by their names, with the text's template under <c>{OriginalFormat}</c>.</summary>
    public IReadOnlyList<KeyValuePair<string, object?>> Fields { get; init; } = [];
}

/// <summary>
/// One event, one line: time, level, source, text. Line breaks inside become visible marks, so a payload cannot forge a line. As
/// JSON: <c>{"time", "level", "source", "message", "template", "fields"}</c>, which the readers of logs turn into such a line.
/// </summary>
internal static class LogLine
{
    private const string TemplateField = "{OriginalFormat}";

    public static string Format(LogFormat format, LogEvent happened)
    {
        var line = new JsonLogLine(TimestampConverter.ToText(happened.Time), Name(happened.Level), happened.Source, happened.Text);
        if (format == LogFormat.Text)
        {
            return line.ToText();
        }

        foreach ((string name, object? value) in happened.Fields)
        {
            if (name == TemplateField)
            {
                line.Template = value as string;
            }
            else
            {
                // A name can occur twice in a template, and JSON readers disagree on duplicate keys.
                (line.Fields ??= []).TryAdd(char.ToLowerInvariant(name[0]) + name[1..], ToJson(value));
            }
        }

        return line.ToJson();
    }

    private static JsonNode? ToJson(object? value) => value switch
    {
        int number => number,
        long number => number,
        ulong number => number,
        double number when double.IsFinite(number) => number,
        bool flag => flag,
        _ => (JsonNode?)Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    private static string Name(LogLevel level) => level switch
    {
        LogLevel.Trace => "TRC",
        LogLevel.Debug => "DBG",
        LogLevel.Information => "INF",
        LogLevel.Warning => "WRN",
        LogLevel.Error => "ERR",
        _ => "CRT",
    };
}
