using System.Diagnostics;
using System.Text;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance;

/// <summary>Appends observations to a file of one client in this process. It does not buffer, so a kill loses none.</summary>
internal sealed class Recorder(string folder, string client) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly FileStream _file = new(
        Path.Combine(FolderIn(folder), $"{client}.{Environment.ProcessId}{Observation.Extension}"),
        FileMode.Append, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);

    public static long Now => Stopwatch.GetTimestamp() / (Stopwatch.Frequency / 1000);

    public static string FolderIn(string folder) => Path.Combine(folder, "records");

    /// <summary>Returns how many bytes a client has recorded, in all its processes.</summary>
    public static long ProgressOf(string folder, string client) =>
        new DirectoryInfo(FolderIn(folder)).GetFiles($"{client}.*").Sum(file => file.Length);

    public void Write(Observed kind, string topic, long number, int partition = -1, long offset = -1, string text = "") =>
        Write(new Observation(Now, kind, client, topic, number, partition, offset, text));

    public void Write(Observation observation)
    {
        lock (_lock)
        {
            _file.Write(Encoding.UTF8.GetBytes($"{observation}\n"));
        }
    }

    /// <summary>Records that no client could make progress from a time until now.</summary>
    public void WriteOutage(long from, string text = "") => WriteSince(from, Observed.Outage, Observation.Any, text);

    /// <summary>Records a state that has lasted from a time until now.</summary>
    public void WriteSince(long from, Observed kind, string subject, string text) =>
        Write(new Observation(from, kind, subject, Number: Now, Text: text));

    public void WriteProblem(string text) => Write(Observed.Problem, Observation.Any, 0, text: text);

    public void Dispose() => _file.Dispose();
}
