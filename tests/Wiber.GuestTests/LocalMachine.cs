using System.Diagnostics;
using System.Reflection;

namespace Wiber.GuestTests;

/// <summary>The checkout and the programs of the machine that runs the tests.</summary>
internal static class LocalMachine
{
    private static readonly string RepoRoot =
        typeof(LocalMachine).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(each => each.Key == "RepoRoot").Value!;

    public static string InRepo(string path) => Path.Combine(RepoRoot, path);

    public static string InSuite(string path) => InRepo($"tests/Wiber.GuestTests/{path}");

    /// <summary>Runs a program, requires exit code 0, and returns the trimmed standard output.</summary>
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        Task<string> errors = process.StandardError.ReadToEndAsync();
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(
            process.ExitCode == 0, $"{program} {string.Join(' ', arguments)} exited with {process.ExitCode}:\n{await errors}{output}");
        return output.Trim();
    }
}
