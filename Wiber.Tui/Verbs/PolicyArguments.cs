using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options that set the policy of a queue.</summary>
internal sealed class PolicyArguments
{
    private readonly Option<long?> _attempts = NumberOption.Whole(
        "--attempts", 0, 1_000, "A job is dead after N failed attempts, up to 1000, or never with 0. Initially 10.");

    private readonly Option<long?> _pause = Time("--pause", daysMax: 1, "The first backoff, which doubles after each attempt. Initially 30s.");
    private readonly Option<long?> _longestPause = Time("--longest-pause", daysMax: 1, "The maximum backoff. Initially 2h.");
    private readonly Option<long?> _timeLimit = Time("--time-limit", daysMax: 7, "Fail an attempt after this time, or never with 0. Initially 1h.");

    private readonly Option<long?> _retention = NumberOption.Time(
        "--retention", 36_500 * TimeSpan.MillisecondsPerDay,
        "Delete done jobs, their IDs and their output at this age, or never with 0. Initially 7d.");

    private readonly Option<long?> _maxRunning = NumberOption.Whole(
        "--max-running", 0, int.MaxValue, "Run at most N jobs at a time across all workers, or any number with 0. Initially 0.");

    private readonly Option<string?> _rateLimit = new("--rate-limit")
    {
        Description = "Start at most this many jobs across all workers, evenly spaced, such as 5/s or 100/15m; or any number with 0. "
            + "Initially 0.",
        HelpName = "RATE",
        CustomParser = ParseRate,
    };

    private readonly Option<long?> _startWithin =
        Time("--start-within", daysMax: 366, "A job is dead if no worker starts it within this time, or never with 0. Initially 0.");

    private readonly Option<bool?> _keepOutput = new("--keep-output") { Description = "Store each job's output: true or false. Initially true." };

    public PolicyArguments(Verb verb)
    {
        verb.DefinesJobs = true;
        Array.ForEach<Option>(
            [_attempts, _pause, _longestPause, _timeLimit, _retention, _keepOutput, _maxRunning, _rateLimit, _startWithin], verb.Options.Add);
    }

    public QueuePolicy Read(ParseResult arguments) => new()
    {
        Attempts = (int?)arguments.GetValue(_attempts),
        PauseMs = (int?)arguments.GetValue(_pause),
        PauseMsMax = (int?)arguments.GetValue(_longestPause),
        TimeLimitMs = arguments.GetValue(_timeLimit),
        RetentionMs = arguments.GetValue(_retention),
        KeepOutput = arguments.GetValue(_keepOutput),
        MaxRunning = (int?)arguments.GetValue(_maxRunning),
        RateLimit = arguments.GetValue(_rateLimit),
        StartWithinMs = arguments.GetValue(_startWithin),
    };

    private static string ParseRate(ArgumentResult result)
    {
        string text = result.Tokens[0].Value;
        if (!JobRate.TryParse(text, out _))
        {
            result.AddError($"invalid --rate-limit \"{text}\": {JobRate.Expected}");
        }

        return text;
    }

    private static Option<long?> Time(string name, int daysMax, string description) =>
        NumberOption.Time(name, TimeSpan.FromDays(daysMax), description);
}
