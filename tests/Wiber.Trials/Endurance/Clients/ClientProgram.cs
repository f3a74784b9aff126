using System.Globalization;
using Wiber.Client.Configuration;

namespace Wiber.Trials.Endurance.Clients;

/// <summary>A client process of the endurance trial. It runs until it is killed or gets a permanent error.</summary>
/// <param name="Folder">The trial's folder, which has the records, and the files that signal the phases.</param>
internal sealed record ClientProgram(string Folder)
{
    public const string Command = "endurance-client";

    /// <summary>The file that signals that all nodes run this build.</summary>
    public const string Upgraded = "upgraded";

    /// <summary>The file that makes the producers finish.</summary>
    public const string Stop = "stop";

    /// <summary>The configuration of the mirror's target.</summary>
    public const string MirrorConfig = "mirror/cluster.toml";

    /// <summary>Reads the team's configuration and token, as they are now.</summary>
    public static (ClusterConfig Config, string Token) ReadLogin() =>
        (ClusterConfig.Load(Path.GetFullPath(ClusterConfig.DefaultFileName)), File.ReadAllText("login.token").Trim());

    public static async Task<int> RunAsync(string name, string folder, string[] options)
    {
        var program = new ClientProgram(folder);
        List<Task> running = name switch
        {
            "dotnet" => [.. new DotnetClients(program).StartProducersAndReaders(), DoctorClient.RunAsync(folder)],
            "worker" => [.. new DotnetClients(program).StartWorkers(long.Parse(options[0], CultureInfo.InvariantCulture))],
            _ => [.. new KafkaClients(program).Start()],
        };
        await foreach (Task ended in Task.WhenEach(running))
        {
            await ended;
        }

        return 1;
    }

    /// <summary>Returns the file that signals that all messages of a producer are acknowledged.</summary>
    public static string FinishedFileOf(string producer) => $"{producer}.finished";

    public bool Has(string signal) => File.Exists(Path.Combine(Folder, signal));

    public void Signal(string signal) => File.WriteAllText(Path.Combine(Folder, signal), "");

    public async Task AfterAsync(string signal, Func<Task> work)
    {
        while (!Has(signal))
        {
            await Task.Delay(Load.Interval);
        }

        await work();
    }

    /// <summary>Sends batch after batch until the trial stops. <paramref name="send"/> gets the first number of each.</summary>
    public async Task ProduceAsync(Load load, Func<Recorder, long, Task> send)
    {
        using var recorder = new Recorder(Folder, load.Producer);
        using var timer = new PeriodicTimer(Load.Interval);
        for (long number = 0; !Has(Stop); number += load.Batch)
        {
            await send(recorder, number);
            await timer.WaitForNextTickAsync();
        }

        Signal(FinishedFileOf(load.Producer));
    }
}
