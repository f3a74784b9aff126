using System.Text.Json;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Workers;

/// <summary>The directory of an installed worker. The account of a system service can change only its secrets and its logs.</summary>
internal sealed class WorkerFiles(string folder)
{
    public string Folder => folder;

    /// <summary>The name of the service.</summary>
    public string Service => Path.GetFileName(folder);

    public string Definition => Path.Combine(folder, "worker.json");

    public string Token => Path.Combine(folder, "token");

    /// <summary>The variables for the proxy, the webhook and the cluster id, as lines of NAME=VALUE. They may contain a password.</summary>
    public string Variables => Path.Combine(folder, "proxy");

    /// <summary>The existing files that only the worker's account may read.</summary>
    public IEnumerable<string> Secrets => ((string[])[Token, Variables]).Where(File.Exists);

    public string Authority => Path.Combine(folder, "ca.pem");

    public string Programs => Path.Combine(folder, "bin");

    public string Modules => Path.Combine(folder, "modules");

    /// <summary>Only on Windows, which has no journal.</summary>
    public string Logs => Path.Combine(folder, "logs");

    public string Log => Path.Combine(Logs, "worker.log");

    /// <summary>Exists after the worker of a Windows service has joined.</summary>
    public string ReadyMarker => Path.Combine(Logs, "ready");

    /// <exception cref="IOException">The file is missing or invalid.</exception>
    public WorkerDefinition Read()
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(Definition), SetupJson.Default.WorkerDefinition)
                ?? throw new JsonException("the document is null");
        }
        catch (JsonException error)
        {
            throw new IOException($"{Definition} is invalid ({error.Message}); install the worker again", error);
        }
    }
}

/// <summary>The contents of worker.json. Every user can read it, like a unit file.</summary>
internal sealed class WorkerDefinition
{
    /// <summary>The program and its arguments.</summary>
    public required string[] Start { get; init; }

    /// <summary>How many words of <see cref="Start"/> are the files of PowerShell: none, pwsh, or dotnet and pwsh.dll.</summary>
    public int PowerShellWords { get; init; }

    /// <summary>The script or the <c>wiber run</c> command, for display.</summary>
    public required string Command { get; init; }

    public required string Directory { get; init; }

    /// <summary>Node addresses, because the account may be unable to read cluster.toml.</summary>
    public required string Config { get; init; }

    /// <summary>The PATH of the installing command.</summary>
    public string? Path { get; init; }

    public string? Version { get; init; }
}
