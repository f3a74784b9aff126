using System.CommandLine;
using Wiber.Client.Consuming;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options that say what becomes of messages that fail.</summary>
internal sealed class RetryArguments
{
    private const long PauseMsMax = 24 * 60 * 60 * 1_000;

    private readonly Option<long?> _attempts = NumberOption.Whole(
        "--attempts", 1, 1_000,
        "Dead-letter a message after N failed attempts, 1 to 1000. Default: a queue's policy, otherwise no limit.");

    private readonly Option<long?> _pause = NumberOption.Time(
        "--pause", PauseMsMax,
        "The backoff after the first failed attempt. It doubles after each further attempt. "
            + "Default: a queue's policy, otherwise 1s.");

    private readonly Option<long?> _longestPause = NumberOption.Time(
        "--longest-pause", PauseMsMax, "The maximum backoff between two attempts. Default: a queue's policy, otherwise 1m.");

    private readonly Option<string?> _deadTopic = new("--dead-topic")
    {
        Description = "The dead-letter topic. Default: TOPIC.dead.",
        HelpName = "TOPIC",
    };

    public IEnumerable<Option> All => [.. OfPolicy, _deadTopic];

    /// <summary>The options that override the policy of a queue.</summary>
    public IEnumerable<Option> OfPolicy => [_attempts, _pause, _longestPause];

    public void AddRules(Command verb) => verb.Validators.Add(result =>
    {
        if (result.GetResult(_deadTopic) is not null && result.GetResult(_attempts) is null)
        {
            result.AddError("--dead-topic requires --attempts; without it, messages are retried indefinitely and never dead-lettered");
        }
    });

    public RetryOptions Read(ParseResult arguments)
    {
        var defaults = new RetryOptions();
        TimeSpan first = arguments.GetValue(_pause) is { } pauseMs ? TimeSpan.FromMilliseconds(pauseMs) : defaults.FirstPause;
        TimeSpan longest = arguments.GetValue(_longestPause) is { } longestMs
            ? TimeSpan.FromMilliseconds(longestMs)
            : defaults.LongestPause > first ? defaults.LongestPause : first;
        return longest < first
            ? throw new CommandException(
                ExitCode.Usage,
                $"--longest-pause ({Quantity.Time((long)longest.TotalMilliseconds)}) must not be shorter than "
                + $"--pause ({Quantity.Time((long)first.TotalMilliseconds)})")
            : new RetryOptions
            {
                Attempts = (int?)arguments.GetValue(_attempts),
                FirstPause = first,
                LongestPause = longest,
                DeadLetterTopic = arguments.GetValue(_deadTopic),
                OwnAttempts = (int?)arguments.GetValue(_attempts),
                OwnFirstPause = arguments.GetValue(_pause) is null ? null : first,
                OwnLongestPause = arguments.GetValue(_longestPause) is null ? null : longest,
            };
    }
}
