using Wiber.Admin.Services;
using Wiber.Platform.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

StandardDescriptor.ReserveClosed();
using var interrupt = new Interrupt();

// Not disposed, because the service host may ask for a stop while the process exits.
var stop = CancellationTokenSource.CreateLinkedTokenSource(interrupt.Token);
ServiceLink.Open(stop.Cancel);
return await WiberCommandLine.RunAsync(args, CommandStreams.OfProcess(), stop.Token);
