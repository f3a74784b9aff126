using Wiber.Node.Replica;

namespace Wiber.Node.Background.Health;

/// <summary>Logs each change of the node's health verdict, so that an incident can be found afterwards.</summary>
internal sealed class HealthLog(Func<HealthVerdict> judge, ILogger logger) : IBackgroundTask
{
    private HealthVerdict _logged = HealthVerdict.Ok;

    public string Name => "health_log";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        HealthVerdict verdict = judge();
        if (verdict != _logged)
        {
            _logged = verdict;

            // Every start passes through these.
            bool isRoutine = verdict is HealthVerdict.Ok or HealthVerdict.Joining or HealthVerdict.CatchingUp;
            logger.Log(isRoutine ? LogLevel.Information : LogLevel.Warning, "HEALTH -> {Code} | {Text}", verdict.Code(), verdict.Describe());
        }

        return [];
    }
}
