using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Platform.Files;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Handlers;

/// <summary>
/// The temporary files of one attempt: its payload, and those that a program creates to postpone or fail its job. An exit code could
/// not carry a delay or a reason, and existing programs already use every code for failures.
/// </summary>
internal sealed class AttemptFiles : IDisposable
{
    private const string PostponeVariable = "WIBER_MESSAGE_POSTPONE_FILE";
    private const int DelayCharsMax = 64;

    // Each name is random, so other users cannot derive one from a file that exists.
    private readonly string _postpone = CreatePath("postpone");
    private readonly string _fail = CreatePath("fail");
    private readonly string _payload = CreatePath("payload");

    /// <summary>Names the files in a program's environment, and writes the payload unless it is null.</summary>
    public void Prepare(IDictionary<string, string?> environment, byte[]? payload)
    {
        environment[PostponeVariable] = _postpone;
        environment["WIBER_MESSAGE_FAIL_FILE"] = _fail;
        if (payload is not null)
        {
            environment["WIBER_MESSAGE_PAYLOAD_FILE"] = _payload;
            using FileStream file = DurableFile.CreateSecret(_payload);
            file.Write(payload);
        }
    }

    /// <summary>Returns the reason for a permanent failure, which may be empty, or null if the program has not created the file.</summary>
    public string? ReadFailure() => Read(_fail, JobError.CharsMax / 2);

    /// <summary>Returns the delay, or null if the program has not created the file.</summary>
    /// <exception cref="MessageFailedException">The file does not contain a duration.</exception>
    public TimeSpan? ReadPostponement() =>
        Read(_postpone, DelayCharsMax) is not { } text ? null
        : Quantity.TryParseTime(text, out long ms) && ms <= RunningJob.PostponeDaysMax * TimeSpan.MillisecondsPerDay
        ? TimeSpan.FromMilliseconds(ms)
        : throw new MessageFailedException(
            $"the file {PostponeVariable} must contain a duration of at most {RunningJob.PostponeDaysMax}d, "
            + $"such as 90s or 5m, not \"{text}\"");

    public void Dispose()
    {
        foreach (string path in (string[])[_postpone, _fail, _payload])
        {
            try
            {
                File.Delete(path);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                // The program ran as another user, or there is no temporary folder.
            }
        }
    }

    private static string CreatePath(string kind) => Path.Combine(Path.GetTempPath(), $"wiber-{kind}-{Guid.NewGuid():n}");

    private static string? Read(string path, int charsMax)
    {
        if (!File.Exists(path))
        {
            return null;
        }

        using StreamReader reader = File.OpenText(path);
        char[] buffer = new char[charsMax];
        return PlainText.Of(new string(buffer, 0, reader.ReadBlock(buffer))).Trim();
    }
}
