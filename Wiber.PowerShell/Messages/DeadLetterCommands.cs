using System.Management.Automation;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Gets messages that were dead-lettered after their last failed attempt.</summary>
/// <remarks>
/// Dead letters are stored in a separate topic, by default the name of the original topic followed by .dead. Each contains the original
/// message, the failure reason and the original position. Use Restore-WiberDeadLetter to republish them.
///
/// The name of a topic or queue, or a piped topic, group, queue, handler, job or message, selects its own dead letters in the default
/// dead-letter topics.
/// </remarks>
/// <example>
/// <code>Get-WiberDeadLetter orders.dead</code>
/// Shows the dead letters of the topic orders, with their failure reasons.
/// </example>
/// <example>
/// <code>Get-WiberDeadLetter orders.dead | Group-Object Reason</code>
/// Counts the dead letters by failure reason.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberDeadLetter")]
[OutputType(typeof(WiberDeadLetter))]
public sealed class GetWiberDeadLetterCommand : MessageReadCommand
{
    /// <summary>Get-WiberTopic pipes both a topic and its dead-letter topic, which must be read only once.</summary>
    private readonly HashSet<(string Cluster, string Topic, string? Group)> _read = [];

    internal override ObjectKind? RelatedKind => ObjectKind.Group;

    internal override void ProcessInput() => Guard(Topic, () =>
    {
        ClusterConnection connection = ConnectToLeader();
        if (Piped is { Kind: ObjectKind.Topic or ObjectKind.Group or ObjectKind.Handler })
        {
            WriteLettersOf(Piped, connection);
        }
        else if (Piped?.Message is { } message)
        {
            WriteLetterOf(message.Position, (Piped.Find("Queue") ?? Piped.Find("Group")) as string, connection);
        }
        else if (!WriteLetters(connection, group: null) && FindDeadTopics(connection, [Topic]) is [var deadTopic])
        {
            Topic = deadTopic;
            WriteLetters(connection, group: null);
        }
    });

    private void WriteLettersOf(PipelineInput input, ClusterConnection connection)
    {
        string? group = input.Find("Group") as string;
        string[] topics = FindDeadTopics(connection, input.FindTopics());
        if (topics.Length == 0 && input.Find("Dead") is > 0L)
        {
            throw CommandException.InvalidArgument(
                $"queue {group} has dead jobs, but no default dead-letter topic; specify the topic that its workers use",
                "Run Get-WiberDeadLetter with the name of the dead-letter topic.",
                group);
        }

        // A piped topic can itself be a dead-letter topic, under any name.
        foreach (string topic in group is null ? topics.Prepend(Topic) : topics)
        {
            if (_read.Add((connection.ConfigOrAddresses, topic, group)))
            {
                Topic = topic;
                WriteLetters(connection, group);
            }
        }
    }

    private void WriteLetterOf((string, int, long) position, string? group, ClusterConnection connection)
    {
        if (!Piped!.IsArgument(nameof(Topic)) && Piped.Find(nameof(WiberDeadLetter.Source)) is null
            && FindDeadTopics(connection, [Topic]) is [var deadTopic])
        {
            Topic = deadTopic;
        }

        WriteLetters(connection, group, letter => position == (letter.Topic, letter.Partition, letter.Offset)
            || position == (letter.Message.Topic, letter.Message.Partition, letter.Message.Offset));
    }

    private string[] FindDeadTopics(ClusterConnection connection, string[] topics) =>
    [
        .. topics.Select(topic => topic + DeadLetter.TopicSuffix)
            .Intersect(Await(connection.Client.GetTopicsAsync).Select(each => each.Topic)),
    ];

    private bool WriteLetters(ClusterConnection connection, string? group, Predicate<DeadLetter>? matches = null)
    {
        bool isFound = false;
        foreach (Message message in Enumerate(token => OpenReader(connection).ReadAsync(Start(FetchStart.Earliest), token)))
        {
            // Others may publish there too.
            if (DeadLetter.Find(message) is { } letter && (group is null || letter.Group == group) && matches?.Invoke(letter) != false)
            {
                isFound = true;
                WriteObject(new WiberDeadLetter(letter, AsJson, connection.ConfigOrAddresses));
            }
        }

        return isFound;
    }
}

/// <summary>Republishes dead letters to their original topic.</summary>
/// <remarks>
/// Each message is appended to its original topic and removed from the dead-letter topic. Only the group that dead-lettered it receives it
/// again; other groups skip it. If the cmdlet fails partway, run it again: messages are deduplicated.
/// Piped letters are republished in batches. With -PassThru, or if errors stop the pipeline, they are republished one at a time.
/// </remarks>
/// <example>
/// <code>Get-WiberDeadLetter orders.dead | Restore-WiberDeadLetter</code>
/// Republishes all dead letters.
/// </example>
/// <example>
/// <code>Get-WiberDeadLetter orders.dead | Where-Object Reason -Match 'no price' | Restore-WiberDeadLetter -WhatIf</code>
/// Shows which dead letters would be republished.
/// </example>
[Cmdlet(VerbsData.Restore, "WiberDeadLetter", SupportsShouldProcess = true)]
[OutputType(typeof(WiberSendResult))]
public sealed class RestoreWiberDeadLetterCommand : ClusterCommand
{
    private BatchedWork<PipedLetter>? _letters;

    /// <summary>Specifies dead letters from Get-WiberDeadLetter. Objects deserialized from a job or a file are also accepted.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true)]
    [ValidateNotNull]
    [ArgumentCompleter(typeof(NoCompleter))]
    public WiberMessage[] InputObject { get; set; } = [];

    /// <summary>Returns the new position of each message.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override bool PoolsConnections => true;

    internal override void Begin() => _letters = new BatchedWork<PipedLetter>(this, SendBackAsync);

    internal override void ProcessInput()
    {
        foreach (WiberMessage each in InputObject)
        {
            Guard($"{each.Topic}[{each.Partition}]@{each.Offset}", () => Add(each));
        }
    }

    internal override void End() => _letters!.Complete();

    internal override void DisposeConnections()
    {
        _letters?.Dispose();
        base.DisposeConnections();
    }

    private void Add(WiberMessage each)
    {
        ClusterConnection connection = Connect();
        DeadLetter letter = DeadLetter.Find(each.Stored) ?? throw CommandException.InvalidArgument(
            $"{each.Topic}[{each.Partition}]@{each.Offset} is not a dead letter", "Pass the output of Get-WiberDeadLetter.", each);
        if (!ShouldProcess(
            $"message {each.Topic}[{each.Partition}]@{each.Offset} to {letter.Topic}, cluster of {connection.ConfigOrAddresses}",
            "Republish"))
        {
            return;
        }

        // The ID remains, so that a repeated call is deduplicated.
        letter = letter with { Message = MessageEdits.Apply(each) with { Id = each.Id } };

        // A later command may stop the pipeline at any result, and Kafka would not deduplicate a batch that is repeated.
        _letters!.Add(new PipedLetter(connection, letter, each), waits: PassThru || connection.Kafka is not null);
    }

    private async Task SendBackAsync(List<PipedLetter> batch, CancellationToken cancellationToken)
    {
        foreach (IGrouping<WiberClient, PipedLetter> cluster in batch.GroupBy(each => each.Connection.Client))
        {
            Dictionary<DeadLetter, string> cancelled =
                await cluster.Key.FindSendBackWarningsAsync(cluster.Select(each => each.Letter), cancellationToken).ConfigureAwait(false);
            foreach (PipedLetter each in cluster.Where(each => cancelled.ContainsKey(each.Letter)))
            {
                _letters!.Fail(each, CommandException.InvalidArgument(
                    $"{each} is the letter of a cancelled job; to run it anyway, use Start-WiberJob",
                    "Start a new job with the letter's payload.",
                    each.Input));
            }

            await RepublishAsync(cluster.Key, [.. cluster.Where(each => !cancelled.ContainsKey(each.Letter))], cancellationToken)
                .ConfigureAwait(false);
        }
    }

    private async Task RepublishAsync(WiberClient client, PipedLetter[] letters, CancellationToken cancellationToken)
    {
        try
        {
            SentBackLetter[] results =
                await client.SendBackAsync(Array.ConvertAll(letters, each => each.Letter), cancellationToken).ConfigureAwait(false);
            foreach ((PipedLetter each, SentBackLetter sent) in letters.Zip(results))
            {
                _letters!.Report(each, () => Write(each, sent));
            }
        }
        catch (Exception error) when (SendLane.IsRefusal(error) && letters.Length == 1)
        {
            _letters!.Fail(letters[0], error);
        }
        catch (Exception error) when (SendLane.IsRefusal(error))
        {
            // Only the invalid letters fail. Those that were already republished are deduplicated.
            foreach (PipedLetter each in letters)
            {
                await RepublishAsync(client, [each], cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private void Write(PipedLetter letter, SentBackLetter sent)
    {
        if (!sent.IsRemoved)
        {
            WriteWarning(
                $"{letter} was republished but not removed from the dead-letter topic; "
                + "removal requires an admin token, and fails if too many individual messages have already been deleted");
        }

        if (PassThru)
        {
            WriteObject(new WiberSendResult(sent.Stored, letter.Connection.ConfigOrAddresses));
        }
    }

    private sealed record PipedLetter(ClusterConnection Connection, DeadLetter Letter, WiberMessage Input)
    {
        public override string ToString() => $"{Input.Topic}[{Input.Partition}]@{Input.Offset}";
    }
}

/// <summary>A message that a group gave up, with the reason and where it came from.</summary>
public sealed class WiberDeadLetter : WiberMessage
{
    private readonly DeadLetter _letter;

    internal WiberDeadLetter(DeadLetter letter, bool asJson, string config)
        : base(letter.Message, asJson, config) => _letter = letter;

    /// <summary>Why the last attempt failed.</summary>
    public string Reason => _letter.Reason;

    /// <summary>How many attempts there were.</summary>
    public int Attempts => _letter.Attempts;

    /// <summary>The group that gave it up.</summary>
    public string Group => _letter.Group;

    /// <summary>Where it came from, such as orders[0]@41.</summary>
    public string Source => $"{_letter.Topic}[{_letter.Partition}]@{_letter.Offset}";

    /// <summary>When it was stored there.</summary>
    public DateTimeOffset? SourceTimestamp => _letter.Time;
}
