using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance.Clients;

/// <summary>A team that tries to publish 20 KiB/s throughout the trial, which is far more than its quota allows.</summary>
internal sealed record GreedyTeam(string Name, Observed Quota, int Bytes)
{
    public static readonly GreedyTeam[] All = [new("hoarder", Observed.StorageQuota, 32 << 10), new("flooder", Observed.RateQuota, 4 << 10)];

    private const int PayloadBytes = 4 << 10;

    private string Topic => $"{Name}.data";

    private string TokenFile => $"{Name}.token";

    public async Task CreateAsync(Hosts hosts, EnduranceCluster cluster)
    {
        (string option, string retention) = Quota == Observed.RateQuota ? ("--publish-rate", "60s") : ("--stored-bytes", "0s");
        Hosts.ReplaceFile(hosts.PathOf(TokenFile), await cluster.AdminAsync("token", "create", Name, "--role", "write", "--topic", Topic));
        await cluster.AdminAsync("topics", "create", Topic, "--retention-age", retention);
        await cluster.AdminAsync("quotas", "set", Name, option, $"{Bytes}", "--own-topic", Topic);
    }

    public async Task ProduceAsync(ClientProgram program)
    {
        string token = await File.ReadAllTextAsync(Path.Combine(program.Folder, TokenFile));
        using var client = new WiberClient(ClientProgram.ReadLogin().Config, new WiberClientOptions { Token = token });
        using var recorder = new Recorder(program.Folder, Name);
        using var timer = new PeriodicTimer(Load.Interval);
        recorder.Write(Quota, Topic, Bytes);
        while (await timer.WaitForNextTickAsync())
        {
            try
            {
                await client.PublishAsync(Topic, new OutgoingMessage { Payload = new byte[PayloadBytes] });
                recorder.Write(Observed.Admitted, Topic, PayloadBytes);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.QuotaExceeded)
            {
                recorder.Write(Observed.Rejected, Topic, PayloadBytes);
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                Console.WriteLine($"{Recorder.Now} {Name}: {error.Message}");
            }
        }
    }
}
