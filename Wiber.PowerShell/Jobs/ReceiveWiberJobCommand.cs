using System.Management.Automation;
using System.Security.Cryptography;
using System.Xml;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Jobs;

/// <summary>Gets the output of each job's last attempt.</summary>
/// <remarks>
/// The worker must run with -KeepOutput. As with Receive-Job, objects are deserialized copies without methods, and warnings, errors
/// and host messages are written to their streams. The output of a program is returned as lines. A job that is not done, or whose
/// output is missing or truncated, causes an error. The output stays available until retention removes it, by default after 7 days.
///
/// For a failed job, the cmdlet writes the output and then the error NoJobOutput. If an error ended the script block, it is in
/// Exception.InnerException.ErrorRecord.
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
        if (Await(token => connection.Client.GetLastOutputAsync(state, token)) is not { } output)
        {
            Fail(Missing, JobControl.DescribeMissingOutput(state, "-KeepOutput"));
            return;
        }

        Exception? cause = null;
        try
        {
            cause = Replay(output, job);
        }
        catch (Exception error) when (error is XmlException or CryptographicException or InvalidDataException or FormatException)
        {
            Fail(Incomplete, $"cannot deserialize the output of job {job}: {error.Message}");
        }

        if (output.Truncated)
        {
            Fail(Incomplete, $"the output of job {job} is truncated; a worker stores up to {JobOutput.BytesMax / 1024} KiB");
        }

        if (job.State != WiberJobState.Done)
        {
            string reason = state.LastError is { } last ? $": {JobError.Summarize(last, JobError.CharsMax)}" : "";
            Fail(Missing, $"job {job} is {state.State}{reason}", cause);
        }

        void Fail(Failure failure, string message, Exception? inner = null) =>
            Tell(new CommandException(failure, message, innerException: inner), failure, job);
    }

    /// <summary>Writes stored output to the streams. The output of a program becomes lines, or a byte array.</summary>
    /// <returns>The error that ended the script block, or null.</returns>
    private RuntimeException? Replay(JobOutput output, WiberJob job)
    {
        if (!output.IsText)
        {
            WriteObject(output.Payload.ToArray());
        }
        else if (output.HasObjects)
        {
            foreach (OutputRecord record in KeptOutput.ReadRecords(output.Payload).Select(OutputRecord.Parse))
            {
                if (record.Kind == OutputKind.TerminatingError)
                {
                    ErrorRecord error = record.ToError(job);
                    return new RuntimeException(error.Exception.Message, innerException: null, error);
                }

                record.Replay(job, this);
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
