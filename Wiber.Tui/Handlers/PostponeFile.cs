using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;

namespace Wiber.Tui.Handlers;

/// <summary>
/// The file to which a program writes a delay to postpone its job. An exit code could not carry the delay, and existing programs
/// already use every code for failures.
/// </summary>
internal sealed class PostponeFile : IDisposable
{
    public const string Variable = "WIBER_MESSAGE_POSTPONE_FILE";

    private const int CharsMax = 64;

    public string Location { get; } = Path.Combine(Path.GetTempPath(), $"wiber-postpone-{Guid.NewGuid():n}");

    /// <summary>Postpones the job if the program has created the file.</summary>
    /// <exception cref="MessageFailedException">The file does not contain a duration.</exception>
    public void Apply(Message message)
    {
        if (!File.Exists(Location))
        {
            return;
        }

        using StreamReader reader = File.OpenText(Location);
        char[] buffer = new char[CharsMax];
        string text = new string(buffer, 0, reader.ReadBlock(buffer)).Trim();
        message.Postpone(Quantity.TryParseTime(text, out long ms) && ms <= RunningJob.PostponeDaysMax * TimeSpan.MillisecondsPerDay
            ? TimeSpan.FromMilliseconds(ms)
            : throw new MessageFailedException(
                $"the file {Variable} must contain a duration of at most {RunningJob.PostponeDaysMax}d, "
                + $"such as 90s or 5m, not \"{text}\""));
    }

    public void Dispose()
    {
        try
        {
            File.Delete(Location);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The program ran as another user, or there is no temporary folder.
        }
    }
}
