using System.Diagnostics;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// A shell as a new user has it: in an empty folder, with <c>wiber</c> on the path, and in a network namespace of its own, so that
/// the ports which the documents name are free. Needs Linux, util-linux and iproute2.
/// </summary>
internal sealed class NewUserShell : IAsyncDisposable
{
    private static readonly string[] Namespace = ["--net", "--map-root-user"];
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-new-user-").FullName;
    private readonly Process _bash;

    private NewUserShell()
    {
        string wiber = ProgramRun.Locate("Wiber.Tui", "wiber");
        var start = new ProcessStartInfo("unshare", [.. Namespace, "bash", "--norc", "--noprofile"])
        {
            WorkingDirectory = _folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["PATH"] = $"{Path.GetDirectoryName(wiber)}:{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment["no_proxy"] = "127.0.0.1,localhost";
        _bash = Process.Start(start) ?? throw new InvalidOperationException("bash did not start");
    }

    private string ErrorsPath => Path.Combine(_folder, "errors");

    /// <summary>Why there can be no such shell here; null if there can.</summary>
    public static string? FindObstacle() => SystemCommand.TryRun("unshare", [.. Namespace, "ip", "link", "set", "lo", "up"]);

    public static async Task<NewUserShell> OpenAsync()
    {
        var shell = new NewUserShell();
        await shell.TypeAsync("exec 2> errors; ip link set lo up");
        return shell;
    }

    /// <summary>Types a command, and waits for its end.</summary>
    /// <returns>How it ended, and what it printed on standard output.</returns>
    public async Task<(int ExitCode, string Output)> TypeAsync(string command)
    {
        string end = $"end of {Guid.NewGuid():N} ";
        using var deadline = new CancellationTokenSource(Patience);
        await _bash.StandardInput.WriteAsync($"{command.TrimEnd('\n')}\nprintf '\\n{end}%d\\n' $?\n");
        await _bash.StandardInput.FlushAsync(deadline.Token);
        var output = new StringBuilder();
        while (true)
        {
            string line = await _bash.StandardOutput.ReadLineAsync(deadline.Token)
                ?? throw new InvalidOperationException($"the shell ended at: {command}\n{ReadErrors()}");
            if (line.StartsWith(end, StringComparison.Ordinal))
            {
                return (int.Parse(line[end.Length..], System.Globalization.CultureInfo.InvariantCulture), output.ToString());
            }

            output.Append(line).Append('\n');
        }
    }

    /// <summary>What commands have said on standard error so far.</summary>
    public string ReadErrors() => File.Exists(ErrorsPath) ? File.ReadAllText(ErrorsPath) : "";

    /// <summary>Ends the shell, and the nodes that were started from it.</summary>
    public async ValueTask DisposeAsync()
    {
        _bash.Kill();
        _bash.Dispose();
        string path = Path.Combine(_folder, ClusterConfig.DefaultFileName);
        if (File.Exists(path))
        {
            ClusterConfig cluster = ClusterConfig.Load(path);
            await Task.WhenAll(cluster.Nodes.Select(node => new NodeProcess(cluster, node).KillAsync()));
        }

        Directory.Delete(_folder, recursive: true);
    }
}

/// <summary>A test at a <see cref="NewUserShell"/>; skipped, with the reason, where there can be none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NewUserTheoryAttribute : TheoryAttribute
{
    public NewUserTheoryAttribute() => Skip = NewUserShell.FindObstacle();
}
