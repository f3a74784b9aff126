using System.Text;
using Wiber.Platform.Logs;

namespace Wiber.Tui.Workers;

/// <summary>The log file of a worker on Windows. A full file replaces its one predecessor. Thread-safe.</summary>
internal sealed class WorkerLog(string path, long bytesMax = 10 << 20)
{
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private readonly Lock _sync = new();

    public void Write(string line)
    {
        lock (_sync)
        {
            try
            {
                using var file = new RotatingFile(path, bytesMax, filesMax: 2);
                file.Append(Encoding.UTF8.GetBytes($"{DateTime.UtcNow:s}Z {line}{Environment.NewLine}"));
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                // A full disk or a locked log must not block the worker's output, and with it the jobs.
            }
        }
    }

    public string ReadEnd()
    {
        using var reader = new StreamReader(new FileStream(path, FileMode.OpenOrCreate, FileAccess.Read, Shared));
        return string.Join('\n', reader.ReadToEnd().Trim().Split('\n').TakeLast(10));
    }
}
