using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Text;
using Microsoft.PowerShell;

// pwsh [-NoProfile] [-NonInteractive] -Command SCRIPT: writes what the script gives as text, and its errors to standard error.
Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
int command = Array.IndexOf(args, "-Command");
if (command < 0 || command + 1 >= args.Length)
{
    Console.Error.WriteLine("there is no -Command");
    return 64;
}

// For the nodes that a script starts: Wine 8 cannot map precompiled code out of a single-file program.
Environment.SetEnvironmentVariable("DOTNET_ReadyToRun", "0");

InitialSessionState state = InitialSessionState.CreateDefault2();
state.ExecutionPolicy = ExecutionPolicy.Bypass;
using Runspace runspace = RunspaceFactory.CreateRunspace(state);
runspace.Open();
using var shell = PowerShell.Create(runspace);
shell.AddScript(args[command + 1]).AddCommand("Out-String").AddParameter("Stream").AddParameter("Width", 200);
shell.Streams.Error.DataAdded += (_, added) => Console.Error.WriteLine(shell.Streams.Error[added.Index]);
shell.Streams.Warning.DataAdded += (_, added) => Console.Error.WriteLine(shell.Streams.Warning[added.Index]);
shell.Streams.Information.DataAdded += (_, added) => Console.Error.WriteLine(shell.Streams.Information[added.Index]);
var output = new PSDataCollection<string>();
output.DataAdded += (_, added) => Console.Out.WriteLine(output[added.Index]);
try
{
    shell.Invoke<string>(null, output, null);
    return 0;
}
catch (RuntimeException error)
{
    Console.Error.WriteLine(error.ErrorRecord);
    return 1;
}
