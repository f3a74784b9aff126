using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Backups;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>PUT /v1/backup/schedule</c>: records the outcome of a scheduled backup on this node.</summary>
internal sealed class BackupReportEndpoint(OwnedDisk folder, BackupReports backupReports)
{
    public async Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "state");
        string state = Query.Choice(context.Request, "state", "ok", "failed", "removed");
        if (!await Task.Run(() => TryRecord(state), context.RequestAborted))
        {
            throw new ProblemException(Problem.NotReady("this node cannot write to its data folder; check its disk"));
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private bool TryRecord(string state)
    {
        if (!folder.TryVerify())
        {
            return false;
        }

        try
        {
            backupReports.Record(new BackupReport(state, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
