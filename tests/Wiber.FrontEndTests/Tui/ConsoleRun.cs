using System.Text;
using Wiber.Client;
using Wiber.Testing;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Tui;

/// <summary>A run of the console within the test: arguments in, exit code and both outputs out.</summary>
internal sealed record ConsoleRun(int ExitCode, string Output, string Error)
{
    /// <summary>A node that is only slow, because the machine is busy, does not count as down.</summary>
    public static Task<ConsoleRun> OfAsync(string[] args, string input = "", CancellationToken cancellationToken = default) =>
        RunAsync(args, input, TestTiming.Stable, isTerminal: false, cancellationToken);

    /// <summary>For a node that never responds, so the command must time out.</summary>
    public static Task<ConsoleRun> OfSilentNodeAsync(string[] args) =>
        RunAsync(args, "", TestTiming.Product, isTerminal: false, CancellationToken.None);

    /// <summary>As a person runs it, in a terminal of 80 columns without colors.</summary>
    public static Task<ConsoleRun> InTerminalAsync(string[] args) => RunAsync(args, "", TestTiming.Stable, isTerminal: true, CancellationToken.None);

    private static async Task<ConsoleRun> RunAsync(
        string[] args, string input, TestTiming timing, bool isTerminal, CancellationToken cancellationToken)
    {
        var output = new StringWriter { NewLine = "\n" };
        var error = new StringWriter { NewLine = "\n" };
        var streams = new CommandStreams
        {
            Input = new MemoryStream(Encoding.UTF8.GetBytes(input)),
            Output = output,
            Error = error,
            IsInputTerminal = isTerminal,
            IsOutputTerminal = isTerminal,
        };
        var client = new WiberClientOptions { StatusTimeout = timing.StatusTimeout };
        int exitCode = await WiberCommandLine.RunAsync(args, streams, client, cancellationToken);
        return new ConsoleRun(exitCode, output.ToString(), error.ToString());
    }
}
