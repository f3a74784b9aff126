using System.Globalization;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Models;

namespace Wiber.Simulation.Checks.Jobs;

// Messages become jobs, copies, letters and records.
internal sealed partial class QueueChecker
{
    private readonly HashSet<JobId> _otherGroupsCopies = [];
    private readonly Dictionary<JobId, LoggedJob> _byKeptRecord = [];

    /// <summary>Records that are stored can acknowledge their jobs in the same entry.</summary>
    public Expectation Acknowledge(LogEntry entry, Expectation expected)
    {
        if (expected.Status != ApplyStatus.Stored
            || !MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
            || batch is not { ExpectedOffset: < -1 and not BatchKinds.ChildrenMark and long complement, Witness: { } after })
        {
            return expected;
        }

        var results = new List<JobResult>();
        while (batch.MoveNext())
        {
            results.Add(new(ParseId(Encoding.UTF8.GetString(batch.Current.Key).Split('/')[1..]), 1, JobResultKind.Acknowledged));
        }

        var joinedAt = new LogIndex((ulong)~complement);
        string member = _members.Keys.FirstOrDefault(name => FindRefusal(name, joinedAt) is null) ?? "";
        var exchange = new ExchangeJobs(Name, member, joinedAt, new LogIndex(after)) { Results = results };
        return expected with { Group = Apply(entry, exchange).Group };
    }

    public void NoteEntry(LogEntry entry, Expectation expected)
    {
        (_nowUs, _index) = (entry.Header.TimestampUs, entry.Index);
        if (expected is not { Status: ApplyStatus.Stored, Topic: { } topic, Places: { } places }
            || !MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _))
        {
            return;
        }

        bool hasChangedQueue = false;
        while (batch.MoveNext())
        {
            (int partition, long offset) = places[batch.Position];
            var id = new JobId(new TopicPartition(topic.Number, partition), offset);
            if (topic.Name.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal))
            {
                // The id of a letter starts with dead:GROUP:TOPIC:PARTITION:OFFSET.
                _withResult.Add(ParseId(Encoding.UTF8.GetString(batch.Current.Id).Split(':', '@')[2..5]));
            }
            else if (topic.Name.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal))
            {
                _all.GetValueOrDefault(ParseId(Encoding.UTF8.GetString(batch.Current.Key).Split('/')[1..]))?.RecordPosition = id;
            }
            else if (!_all.ContainsKey(id))
            {
                hasChangedQueue |= Add(entry.Index, id, batch.Current, topic.Name);
                hasChangedQueue |= RunLink.IsIn(batch) && AddChild(_all[id], batch.Current);
            }
        }

        if (hasChangedQueue)
        {
            Follow(entry.Index);
        }
    }

    /// <summary>Checks that retention may remove a message or a record that a declared queue protects.</summary>
    public void CheckRemovable(LogIndex index, JobId id)
    {
        Check.That(
            _all.GetValueOrDefault(id) is null or { IsUnfinished: false, IsDead: false, CancelledUs: null }
                || _all[id].CancelledUs <= _expiredUs,
            $"entry {index} removes the message that job {id} keeps");
        Check.That(
            _byKeptRecord.GetValueOrDefault(id) is not { IsDead: true } dead
                || dead.RecordPosition != id
                || _topics.Find(dead.Position.Partition.Topic) is null,
            $"entry {index} removes the record {id}, which a dead job keeps");
    }

    private static JobId ParseId(string[] numbers) => new(
        new TopicPartition(int.Parse(numbers[0], CultureInfo.InvariantCulture), int.Parse(numbers[1], CultureInfo.InvariantCulture)),
        long.Parse(numbers[2], CultureInfo.InvariantCulture));

    /// <summary>Returns whether the queue must notice the message before it scans it.</summary>
    private bool Add(LogIndex index, JobId id, in MessageView message, string topic)
    {
        string? addressee = SentBackMark.FindAddressee(message, topic);
        if (addressee is not (null or Name))
        {
            _otherGroupsCopies.Add(id);
            return false;
        }

        var job = new LoggedJob(id, message.Has(MessageFields.Key) ? Encoding.UTF8.GetString(message.Key) : null, _nowUs) { Order = _all.Count };
        _all.Add(id, job);
        _model.Jobs.Add(id, job);
        _jobs.Add(job);
        if (addressee is not null)
        {
            LoggedJob original =
                _all[id with { Offset = SentBackMark.FindOriginal(message, id.Partition.Topic, id.Partition.Partition)!.Value }];
            FollowCopy(index, original, job);
            Check.That(!original.IsDead, $"{original.Position} is still dead after entry {index} has stored its copy");
            Check.That(
                original is not { IsUnfinished: true, Turn: not null, State: not JobStatus.Cancelling } || !job.IsUnfinished,
                $"{original.Position} also runs as {id}");
            return true;
        }

        if (message.Has(MessageFields.Headers)
            && MessageHeader.ToTexts(message.Headers.ToArray()).TryGetValue(QueueJob.DueHeader, out string? due))
        {
            job.HeaderDueUs = long.Parse(due, CultureInfo.InvariantCulture);
            if (_offsets.ContainsKey(id.Partition))
            {
                ModelQueue.Delay(job, job.HeaderDueUs.Value);
            }
        }

        return job.DelayedUntilUs is not null;
    }

    private void FollowCopies(LogIndex index, IEnumerable<SentBackJob> copies)
    {
        foreach (SentBackJob sent in copies.Where(each => _offsets.ContainsKey(each.Original.Partition)))
        {
            FollowCopy(index, _all[sent.Original], _all[sent.Original with { Offset = sent.CopyOffset }]);
        }
    }

    /// <summary>A copy replaces its original if that has failed, and is cancelled if the job continues elsewhere.</summary>
    private void FollowCopy(LogIndex index, LoggedJob original, LoggedJob copy)
    {
        FoundJob found = Find(original.Position);
        if (found.Id != original.Position && original.Copy is null)
        {
            Check.That(
                original is { State: JobStatus.Dead or JobStatus.Cancelled or JobStatus.Expired, IsSkipped: false } && copy.IsUnfinished,
                $"entry {index} replaces {original} with {copy}");
            _balance.NoteCopy();
            if (!original.IsDead)
            {
                // A reset may have cleared the total that counted the original.
                _balance.Restart();
            }

            (original.CancelledUs, original.Copy, copy.Original) = (null, copy, original);
        }
        else if (copy is { IsUnfinished: true, Turn: null } && !IsRemoved(copy.Position) && Find(copy.Position).Status == JobStatus.Cancelled)
        {
            Check.That(
                found.Status is < JobStatus.Done or JobStatus.Dead,
                $"entry {index} cancels {copy.Position}, although {original.Position} has ended");
            _model.End(copy, JobStatus.Cancelled);
        }
    }

    /// <summary>The copy for another group is not a job, unless it was removed before the scan.</summary>
    private void CountOtherGroupsCopies(JobScan scan)
    {
        foreach (JobId id in _otherGroupsCopies.Where(id => id.Partition.Topic == scan.Topic))
        {
            bool Covers(ScannedRange range) => range.Partition == id.Partition.Partition && range.From <= id.Offset && id.Offset < range.To;

            if (scan.Ranges.Any(Covers) && !scan.Gaps.Any(Covers))
            {
                _balance.NoteCopy();
            }
        }
    }
}
