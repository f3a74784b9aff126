using Wiber.Client.Services;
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

// Not disposed, because the service host may ask for a stop while the process exits.
var stop = CancellationTokenSource.CreateLinkedTokenSource(interrupt.Token);
ServiceLink.Open(stop.Cancel);
return await WiberCommandLine.RunAsync(args, CommandStreams.OfProcess(), stop.Token);
