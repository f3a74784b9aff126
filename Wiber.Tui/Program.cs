using Wiber.Tui.CommandLine;
using Wiber.Tui.Handlers;
using Wiber.Tui.Terminal;

// Only `wiber run` gets an empty standard input in place of a missing one. Other commands report that it is missing.
if (!StandardDescriptor.IsGiven(StandardDescriptor.Input)
    && WiberCommandLine.Create(CommandStreams.OfProcess()).Parse(args).CommandResult.Command.Name == "run")
{
    ProgramStarter.RestartWithEmptyInput();
}

using var interrupt = new Interrupt();
return await WiberCommandLine.RunAsync(args, CommandStreams.OfProcess(), interrupt.Token);
