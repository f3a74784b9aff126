using System.CommandLine;
using System.CommandLine.Parsing;

namespace Wiber.Tui.CommandLine;

/// <summary>Corrects the options that users know from other job queues. Each command here has a queue as its first argument.</summary>
internal static class OptionNames
{
    /// <summary>Commands, the option that they have, and the guesses that mean it. Bars separate alternatives.</summary>
    private static readonly (string Commands, string Option, string Guesses)[] Meanings =
    [
        ("queue start", "--delay TIME", "--in|--countdown|--later|--defer"),
        ("queue start", "--at TIME", "--when|--eta|--run-at"),
        ("queue start", "--id ID", "--name|--job-id"),
        ("queue create|queue set", "--attempts N", "--retries|--retry|--max-attempts|--max-retries"),
        ("jobs retry", "--state dead", "--all|--dead|--failed"),
        ("jobs cancel", "--state waiting", "--all"),
        ("jobs|jobs show|jobs cancel", "--state dead", "--dead|--failed"),
        ("jobs|jobs show|jobs cancel|jobs retry|jobs wait", "--state STATE", "--status"),
    ];

    public static string? FindMeaning(string command, string guess) => Array.Find(
        Meanings, meaning => meaning.Commands.Split('|').Contains(command) && meaning.Guesses.Split('|').Contains(guess.Split('=')[0])).Option;

    /// <summary>
    /// Returns the correction for a command that has failed, or null. The parser may have taken the guess for a payload or a job, which
    /// it can be, so it is not an error in itself.
    /// </summary>
    public static string? Correct(ParseResult parsed, string command) => parsed.Tokens
        .TakeWhile(token => token.Type != TokenType.DoubleDash)
        .Where(token => token.Type != TokenType.Option)
        .Select(token => FindMeaning(command, token.Value) is { } meant
            ? $"unknown option {token.Value.Split('=')[0]}; did you mean wiber {command} QUEUE {meant}?"
            : null)
        .FirstOrDefault(correction => correction is not null);
}
