using System.Management.Automation;
using System.Security.Cryptography;
using System.Text.Json;
using System.Xml;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>Gets the output of each job's last attempt.</summary>
/// <remarks>
/// A queue keeps output by default; see New-WiberQueue -KeepOutput.
///
/// As with Receive-Job, objects are deserialized copies without methods, and warnings, errors
/// and host messages are written to their streams. The output of a program is returned as lines, and the result of a
/// .NET handler as an object. A job that is not done, or whose
/// output is missing or truncated, causes an error. The output stays available until retention removes it, by default after 7 days.
///
/// For a failed job, the cmdlet writes the output and then the error NoJobOutput. If an error ended the script block, it is in
/// Exception.InnerException.ErrorRecord.
/// </remarks>
/// <example>
/// <code>New-WiberQueue inspect
/// Register-WiberHandler inspect { Get-Item $_.Payload }
/// Start-WiberJob inspect . | Receive-WiberJob -Wait</code>
/// Runs a job on a worker, and returns its objects.
/// </example>
/// <example>
/// <code>Get-WiberJob inspect -State Done | Receive-WiberJob | Select-Object FullName, LastWriteTime</code>
/// Collects the output of all jobs that are done.
/// </example>
[Cmdlet(VerbsCommunications.Receive, "WiberJob", DefaultParameterSetName = ByPosition)]
[OutputType(typeof(PSObject))]
public sealed class ReceiveWiberJobCommand : JobCommand
{
    private static readonly Failure Missing = new(
        "NoJobOutput", ErrorCategory.ObjectNotFound, "Run Get-WiberJob to see the state of the job.", EndsPipeline: false);

    private static readonly Failure Incomplete = new(
        "IncompleteJobOutput", ErrorCategory.InvalidResult, "Return less data from the job, such as a file's path.", EndsPipeline: false);

    /// <summary>
    /// Waits for the jobs, which run in parallel, and shows their progress and failed attempts. Each queue's output is written in
    /// input order, except that a job that is retried does not hold back later ones.
    /// </summary>
    [Parameter]
    public SwitchParameter Wait { get; set; }

    /// <summary>
    /// Waits like -Wait, and shows each line on the host as the job writes it, one job after another. The lines are information
    /// records, so the pipeline receives only the job's objects after it has ended.
    /// </summary>
    [Parameter]
    public SwitchParameter Follow { get; set; }

    /// <summary>
    /// With -Wait or -Follow, specifies how long to wait for each queue, in seconds or as a duration such as 90s or 2h. Otherwise, it overrides
    /// -RequestTimeout. Default: no timeout.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(100, 604_800_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    internal override void Begin()
    {
        Wait = Wait || Follow;
        base.Timeout = Wait ? null : Timeout;
    }

    internal override void ProcessInput()
    {
        base.ProcessInput();
        if (Wait)
        {
            HandlerList.Watch(Queue);
        }
    }

    private protected override void Apply(ClusterConnection connection, JobControl control, JobRange[] jobs)
    {
        IReadOnlyList<QueueJob>? states = Follow ? ShowLines(connection, control.Queue, jobs)
            : Wait ? null
            : Await(token => control.ReadAsync(jobs, token));
        foreach ((QueueJob job, JobOutput? output) in Enumerate(
            token =>
                states is null ? control.ReceiveAsync(jobs, (TimeSpan?)Timeout, token) : control.AddOutputsAsync(states, token)))
        {
            WriteJob(job, new WiberJob(job, connection.ConfigOrAddresses), output);
        }
    }

    /// <summary>Returns the jobs after they have ended.</summary>
    private List<QueueJob> ShowLines(ClusterConnection connection, string queue, JobRange[] jobs)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(StopToken);
        limit.CancelAfter((TimeSpan?)Timeout ?? System.Threading.Timeout.InfiniteTimeSpan);
        var ended = new List<QueueJob>();
        try
        {
            foreach (JobRange job in jobs)
            {
                QueueJob? last = null;
                foreach (JobLinePage page in Enumerate(_ => connection.Client.FollowPagesAsync(queue, job, limit.Token)))
                {
                    if (last is null && jobs.Length > 1)
                    {
                        Say($"[job {JobNames.Of(page.Job)}]");
                    }

                    last = page.Job;
                    foreach (JobLine line in page.Lines)
                    {
                        Say(line.ToString());
                    }
                }

                ended.Add(last!);
            }
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !StopToken.IsCancellationRequested)
        {
            throw new JobTimeoutException($"the jobs of queue {queue} did not end within {((TimeSpan?)Timeout)?.TotalSeconds:0.###} s");
        }

        return ended;
    }

    private void WriteJob(QueueJob state, WiberJob job, JobOutput? output)
    {
        if (output is null)
        {
            if (!Follow || state.Status != JobStatus.Done)
            {
                Fail(Missing, JobControl.DescribeMissingOutput(state, "-KeepOutput"));
            }

            return;
        }

        Exception? cause = null;
        try
        {
            cause = Replay(output, job);
        }
        catch (Exception error) when (error is InvalidDataException or FormatException)
        {
            Fail(Incomplete, $"cannot deserialize the output of job {job.Job}: {error.Message}");
        }

        if (output.StandardError is { } notes && !Follow)
        {
            new OutputRecord(OutputKind.Host, notes.TrimEnd()).Replay(job, this);
        }

        if (output.Truncated)
        {
            Fail(Incomplete, $"the output of job {job.Job} is truncated; {JobOutput.Limits}");
        }

        if (job.State != WiberJobState.Done)
        {
            string reason = state.LastError is { } last ? $": {JobError.Summarize(last, JobError.CharsMax)}" : "";
            Fail(Missing, $"job {job.Job} is {state.State}{reason}", cause);
        }

        void Fail(Failure failure, string message, Exception? inner = null) =>
            Tell(new CommandException(failure, message, innerException: inner), failure, job);
    }

    /// <summary>Workers of 0.8.0 store secure strings, which on Windows only their account can read. The other records stay readable.</summary>
    private OutputRecord? ParseOrReport(string stored, WiberJob job)
    {
        try
        {
            return OutputRecord.Parse(stored);
        }
        catch (Exception error) when (error is XmlException or CryptographicException or FormatException)
        {
            string message = $"cannot deserialize a record in the output of job {job.Job}: {error.Message}";
            Tell(new CommandException(Incomplete, message), Incomplete, job);
            return null;
        }
    }

    /// <summary>Writes stored output to the streams. The output of a program becomes lines, or a byte array.</summary>
    /// <returns>The error that ended the script block, or null.</returns>
    private RuntimeException? Replay(JobOutput output, WiberJob job)
    {
        if (!output.IsText)
        {
            WriteObject(output.Payload.ToArray());
        }
        else if (JobResultFormat.Read(output) is var (value, types))
        {
            WriteObject(ObjectReader.Read(value, types), enumerateCollection: value.ValueKind == JsonValueKind.Array);
        }
        else if (output.HasObjects)
        {
            foreach (string stored in KeptOutput.ReadRecords(output.Payload))
            {
                if (ParseOrReport(stored, job) is not { } record)
                {
                    continue;
                }

                if (record.Kind == OutputKind.TerminatingError)
                {
                    ErrorRecord error = record.ToError(job);
                    return new RuntimeException(error.Exception.Message, innerException: null, error);
                }

                // Programs also write notes to standard error, which must not end the wait under -ErrorAction Stop.
                bool isNote = Wait && record.Kind == OutputKind.Error
                    && record.ToError(job).FullyQualifiedErrorId is "NativeCommandError" or "NativeCommandErrorMessage";

                // The followed lines have shown all other records.
                if (!Follow || (record.Kind is OutputKind.Success or OutputKind.Error or OutputKind.Advice && !isNote))
                {
                    (isNote ? record with { Kind = OutputKind.Host } : record).Replay(job, this);
                }
            }
        }
        else
        {
            using var lines = new StringReader(output.GetText());
            while (lines.ReadLine() is { } line)
            {
                WriteObject(line);
            }
        }

        return null;
    }
}
