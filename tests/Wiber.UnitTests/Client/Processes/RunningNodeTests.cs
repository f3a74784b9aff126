using System.Diagnostics;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>
/// Goal: nodes of other clusters are found whichever build they run. Method: a process with the name and the command line of each.
/// </summary>
public sealed class RunningNodeTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber running ");

    public void Dispose() => _folder.Delete(recursive: true);

    [LinuxFact]
    public void A_node_is_known_by_its_command_line() => AssertIsFound("wiber-node");

    [LinuxFact]
    public void So_is_a_portable_one_that_dotnet_runs() => AssertIsFound("dotnet", "/opt/wiber/wiber-node.dll");

    private void AssertIsFound(string program, params string[] first)
    {
        string path = Path.Combine(_folder.FullName, program);
        ShellScript.Write(path, "read line");
        string config = Path.Combine(_folder.FullName, "cluster.toml");
        using Process process = Process.Start(
            new ProcessStartInfo(path, [.. first, "--id", "n7", "--config", config, "--data-root", "/srv/data"]) { RedirectStandardInput = true })!;
        try
        {
            Assert.Contains(new RunningNode(process.Id, config, "/srv/data/n7"), RunningNode.FindAll());
        }
        finally
        {
            process.StandardInput.Close();
            process.WaitForExit();
        }
    }
}
