using System.Globalization;
using Wiber.Testing;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance;

/// <summary>
/// Records memory, open files and disk use. It also records an outage whenever its own thread wakes more than half a second late,
/// because the machine then ran no node or client either.
/// </summary>
internal sealed class Sampler : IDisposable
{
    private const int TickMs = 100;
    private const int TicksPerSample = 20;
    private const int StallMs = 500;

    private readonly ManualResetEventSlim _stop = new();
    private readonly Recorder _recorder;
    private readonly Thread _thread;

    public Sampler(string folder, EnduranceCluster cluster, ClientFleet clients)
    {
        _recorder = new Recorder(folder, "samples");
        _thread = new Thread(() => Run(cluster, clients));
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
        _recorder.Dispose();
    }

    private void Run(EnduranceCluster cluster, ClientFleet clients)
    {
        for (long tick = 0, asleep = Recorder.Now; !_stop.Wait(TickMs); tick++, asleep = Recorder.Now)
        {
            if (Recorder.Now - asleep > TickMs + StallMs)
            {
                _recorder.WriteOutage(asleep + TickMs, Observation.Stall);
            }

            if (tick % TicksPerSample != 0)
            {
                continue;
            }

            // Members are replaced, but hosts stay.
            foreach (Member member in cluster.Members)
            {
                string name = $"host{member.Host[1..]}";
                Write(Observed.Disk, name, member.UsedBytes);
                SampleProcess(name, member.Pid);
                if (name == GrowthChecker.LongLivedHost && member.Pid is { } node)
                {
                    Write(Observed.ProportionalMemory, name, ProcessUsage.ProportionalBytes([node]));
                }
            }

            foreach ((string name, int? pid) in clients.Processes)
            {
                SampleProcess(name, pid);
            }
        }
    }

    private void SampleProcess(string name, int? pid)
    {
        if (pid is null)
        {
            return;
        }

        try
        {
            string[] pages = File.ReadAllText($"/proc/{pid}/statm").Split(' ');
            long resident = long.Parse(pages[1], CultureInfo.InvariantCulture);
            long mapped = long.Parse(pages[2], CultureInfo.InvariantCulture);
            Write(Observed.Memory, name, resident * Environment.SystemPageSize);
            Write(Observed.AnonymousMemory, name, (resident - mapped) * Environment.SystemPageSize);
            Write(Observed.Files, name, Directory.EnumerateFileSystemEntries($"/proc/{pid}/fd").Count());
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The process has exited.
        }
    }

    private void Write(Observed kind, string name, long? value)
    {
        if (value is { } number)
        {
            _recorder.Write(new Observation(Recorder.Now, kind, name, Number: number));
        }
    }
}
