using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>The problems that <c>wiber doctor</c> reports for the cluster.</summary>
internal sealed class ProblemsFeed(GatewayContext gateway) : ILiveFeed
{
    public string Name => "problems";

    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken) =>
        JsonSerializer.SerializeToUtf8Bytes(await FindAsync(cancellationToken), GatewayJsonContext.Default.ProblemsFrame);

    /// <summary><c>GET /cluster/problems</c>.</summary>
    public async Task HandleAsync(HttpContext context) =>
        await JsonAnswer.WriteAsync(context, await FindAsync(context.RequestAborted), GatewayJsonContext.Default.ProblemsFrame);

    private async Task<ProblemsFrame> FindAsync(CancellationToken cancellationToken)
    {
        ClusterCheck check = await gateway.CheckClusterAsync(cancellationToken);
        ClusterProblem[] problems = [.. check.FindProblems()];
        IReadOnlyList<Schedule> schedules =
            problems.Any(problem => problem.Subject == ProblemSubject.Schedule) ? await ReadSchedulesAsync(cancellationToken) : [];
        return new ProblemsFrame([.. problems.Select(problem => new ProblemView(
            problem.Finding.Severity == FindingSeverity.Error ? "fail" : "warn",
            problem.Finding.Check,
            problem.Finding.Target,
            check.Status.Nodes.Aggregate(problem.Finding.Message, RemoveLocalDetail),
            problem.Finding.Action,
            problem.Subject.ToString().ToLowerInvariant(),
            problem.Finding.Key,
            ProblemRemedy.List(problem, new ConsoleAdvice(), check.Status.Nodes.Select(node => node.Id).OfType<string>(), schedules)))]);
    }

    private async Task<IReadOnlyList<Schedule>> ReadSchedulesAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await gateway.Poller.GetSchedulesAsync(cancellationToken);
        }
        catch (WiberApiException)
        {
            // Without a majority, no schedule can be resumed, and the problems matter most.
            return [];
        }
    }

    /// <summary>The viewer may be remote, and must not see the folder of another cluster.</summary>
    private static string RemoveLocalDetail(string message, ClusterNodeStatus node) =>
        node.Problem is { } local && local.StartsWith(WiberClient.AddressTaken, StringComparison.Ordinal)
            ? message.Replace(local, WiberClient.AddressTaken, StringComparison.Ordinal)
            : message;
}

/// <summary>The cluster's problems, errors first.</summary>
internal sealed record ProblemsFrame(IReadOnlyList<ProblemView> Problems)
{
    public string Type => "problems";
}

/// <summary>A <see cref="ClusterProblem"/> with the field names of <c>wiber doctor --json</c>.</summary>
internal sealed record ProblemView(
    string Result, string Check, string Target, string Message, string? Action, string Subject, string Key,
        ProblemRemedy[] Remedies);
