using Wiber.Node;
using Wiber.Node.Host;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Platform.Text;

StandardDescriptor.ReserveClosed();
MallocArenas.Limit();
StandardText.UseUnicode();
OpenFileLimit.Raise();

if (args is ["--help"] or ["-h"])
{
    Console.WriteLine(NodeCommandLine.Help);
    return ExitCode.Done;
}

if (args is ["--version"])
{
    Console.WriteLine(ProgramVersion.Text);
    return ExitCode.Done;
}

if (args is [DetachedNode.EndWithOption, var processId, var configPath])
{
    return await EphemeralWatchdog.RunAsync(processId, configPath);
}

if (args is ["--salvage", var source, var target])
{
    return await OfflineSalvage.RunAsync(source, target);
}

if (!NodeCommandLine.TryParse(args, out NodeCommandLine? commandLine, out string? problem))
{
    Console.Error.WriteLine(problem);
    return ExitCode.Usage;
}

if (commandLine.IsService)
{
    // sc.exe cannot set variables for a service.
    Environment.SetEnvironmentVariable(MemberMarker.Variable, MemberMarker.WindowsFolder);
}

return OperatingSystem.IsWindows() && commandLine.IsService
    ? WindowsService.Run(commandLine)
    : await NodeHost.RunAsync(commandLine);
