using System.Management.Automation;
using System.Security.Cryptography;
using System.Xml;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Jobs;

/// <summary>Gets the output of jobs that are done.</summary>
/// <remarks>
/// The worker must run with -KeepOutput. As with Receive-Job, objects are deserialized copies without methods, and warnings, errors
/// and host messages are written to their streams. The output of a program is returned as lines. A job that is not done, or whose
/// output is missing or truncated, causes an error. The output stays available until retention removes it, by default after 7 days.
/// </remarks>
/// <example>
/// <code>Register-WiberHandler paths { Get-Item $_.Payload } -Queue inspect -KeepOutput
/// Send-WiberMessage paths . -PassThru | Wait-WiberJob inspect | Receive-WiberJob</code>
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

    internal override Task<IReadOnlyList<QueueJob>> ApplyAsync(JobControl control, JobRange[] jobs, CancellationToken token) =>
        control.ReadAsync(jobs, token);

    private protected override void WriteJob(ClusterConnection connection, QueueJob state, WiberJob job)
    {
        if (Await(token => connection.Client.GetJobOutputAsync(state, token)) is not { } output)
        {
            Fail(Missing, JobControl.DescribeMissingOutput(state, "-KeepOutput"));
            return;
        }

        try
        {
            JobTranscript.Replay(output, job, this);
        }
        catch (Exception error) when (error is XmlException or CryptographicException)
        {
            Fail(Incomplete, $"cannot deserialize the output of job {job}: {error.Message}");
        }

        if (output.Truncated)
        {
            Fail(Incomplete, $"the output of job {job} is truncated; a worker stores up to {JobOutput.BytesMax / 1024} KiB");
        }

        void Fail(Failure failure, string message) => Tell(new CommandException(failure, message), failure, job);
    }
}
