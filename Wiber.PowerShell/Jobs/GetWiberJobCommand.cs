using System.Management.Automation;
using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>Gets the jobs of queues with their state, attempts, worker, next retry and last error.</summary>
/// <remarks>
/// By default, the cmdlet returns the unfinished jobs. With -Key or -Id, it also returns jobs that have ended. Pipe the jobs to
/// Stop-WiberJob, Restart-WiberJob or Wait-WiberJob.
/// </remarks>
/// <example>
/// <code>Get-WiberJob render -First 20</code>
/// Lists the first unfinished jobs of a queue.
/// </example>
/// <example>
/// <code>Get-WiberJob render -State Retrying, Dead | Format-List Id, Attempts, LastError</code>
/// Shows why jobs failed.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberJob", DefaultParameterSetName = ByFilter)]
[OutputType(typeof(WiberJob))]
public sealed class GetWiberJobCommand : ClusterCommand
{
    private const string ByFilter = "Filter";
    private const string ByPosition = "Position";

    private long _count;

    /// <summary>Specifies the queue names. Wildcards are permitted. Default: all queues.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Group")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Queue { get; set; }

    /// <summary>Selects the jobs in these states. Default: the unfinished jobs.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ValidateNotNullOrEmpty]
    public WiberJobState[]? State { get; set; }

    /// <summary>Selects the jobs with this key.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Key { get; set; }

    /// <summary>Selects the jobs with this message ID.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Id { get; set; }

    /// <summary>Specifies the maximum number of jobs. Default: unlimited.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ValidateRange(1, long.MaxValue)]
    public long? First { get; set; }

    /// <summary>Specifies the topic of a single job.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ByPosition)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Topic { get; set; }

    /// <summary>Specifies the partition of a single job.</summary>
    [Parameter(ParameterSetName = ByPosition)]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int Partition { get; set; }

    /// <summary>Specifies the offset of a single job.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ByPosition)]
    [ValidateRange(0, long.MaxValue)]
    [NotBlank]
    public long Offset { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = ConnectToLeader();
        var pattern = new NamePattern(Queue);
        IEnumerable<string> listed = pattern.NeedsList
            ? Await(connection.Client.GetGroupsAsync).Where(each => each.Kind == "queue").Select(each => each.Group).Where(pattern.IsMatch)
            : [];
        foreach (string queue in listed.Union(pattern.Plain).Order(StringComparer.Ordinal))
        {
            Guard(queue, () => WriteJobs(connection, queue));
        }
    }

    private void WriteJobs(ClusterConnection connection, string queue)
    {
        if (Topic is not null)
        {
            JobRange[] position = [new() { Topic = Topic, Partition = Partition, Offset = Offset }];
            Write(Await(token => connection.Client.SendJobsAsync(queue, "status", position, token)));
            return;
        }

        foreach (string? state in State?.Distinct().Select(each => (string?)each.ToString().ToLowerInvariant()) ?? [null])
        {
            for (JobPage? page = null; _count != First && page is not { Next: null };)
            {
                int limit = (int)Math.Min(First - _count ?? long.MaxValue, WiberClient.JobsPerRequest);
                page = Await(token => connection.Client.GetJobsAsync(queue, state, Key, Id, page?.Next, limit, token));
                _count += page.Jobs.Count;
                Write(page.Jobs);
            }
        }

        void Write(IEnumerable<QueueJob> jobs) =>
            WriteObject(jobs.Select(job => new WiberJob(job, connection.ConfigOrAddresses)), enumerateCollection: true);
    }
}
