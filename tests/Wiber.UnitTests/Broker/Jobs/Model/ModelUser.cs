using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Starts, cancels and retries jobs, in the broker and in the model.</summary>
internal sealed class ModelUser(ModelWorld world)
{
    private const int Ids = 40;
    private const int Keys = 3;

    private ModelQueue Model => world.Model;

    /// <summary>Differs between operations, so that a job cannot show an earlier user.</summary>
    private string Name => $"user {world.History.Count}";

    /// <summary>Any partition can have any key, as it can after partitions were added.</summary>
    public void Start()
    {
        var message = new TestMessage(
            $"payload {world.Node.Log.Count}",
            Id: world.Chance(50) ? $"id {world.Random.Next(Ids)}" : null,
            Key: world.Chance(60) ? $"key {world.Random.Next(Keys)}" : null);
        int partition = world.Random.Next(world.Broker.FindConfig(ModelWorld.Topic)!.Partitions);

        // An undeclared queue without workers does not notice a new partition, so only its scan delays the job.
        bool isNoticed = Model.Policy.IsDeclared || partition < world.Broker.Groups.FindOffsets(ModelWorld.Queue)!.Count;
        int? delayMs = world.Chance(20) ? world.Pick([1, 4_000, 100_000]) : null;
        long? dueUs = world.Node.WallUs + (delayMs * 1_000L);
        MessageOutcome stored = world.Node.Start(partition, [message], delayMs)[0];
        JobId position = world.PositionOf(ModelWorld.Topic, stored);
        world.Note($"{(stored.Duplicate ? "repeat" : "start")} {ModelJob.Describe(position)} "
            + $"{message.Id} {message.Key} {dueUs - world.Node.WallUs}");
        Model.Start(position, message, dueUs, stored.Duplicate, isNoticed);
    }

    public void Cancel()
    {
        ModelJob[] jobs = Select();
        world.Note($"cancel {string.Join<ModelJob>(", ", jobs)}");
        Steer(new SteerJobs(ModelWorld.Queue) { Cancelled = [.. jobs.Select(job => job.Position)] });
        Array.ForEach(jobs, job => Model.Cancel(job, Name));
    }

    public void Retry()
    {
        ModelJob[] jobs = Select();
        world.Note($"retry {string.Join<ModelJob>(", ", jobs)}");
        Steer(new SteerJobs(ModelWorld.Queue) { Retried = [.. jobs.Select(job => job.Position)] });
        Array.ForEach(jobs, job => Model.Retry(job, Name));
    }

    /// <summary>
    /// Publishes the copy of a letter and deletes the letter, as <c>wiber dead retry</c> does. The node's retry also signs it.
    /// </summary>
    public void SendBack()
    {
        if (world.Pick(Model.Current.Where(each => each is { Letter: not null, MayBeForgotten: false })) is not { Letter: { } letter } job)
        {
            return;
        }

        ModelJob copy = PublishCopy(job);
        if (world.Chance(50))
        {
            Steer(new SteerJobs(ModelWorld.Queue) { SentBack = [new SentBackJob(job.Position, copy.Position.Offset)] });
            Model.Sign(copy, Name);
        }

        world.Delete(letter);
        Model.Letters.Remove(letter);
    }

    /// <summary>Publishes the copy of a letter whose job another user has retried meanwhile.</summary>
    public void SendBackAgain()
    {
        if (world.Pick(Model.Jobs.Values.Where(each =>
            each is { HadLetter: true, MayBeForgotten: false, Current: { IsUnfinished: true, State: not JobStatus.Cancelling } }
            && (each.Copy is not null || each.Turn is not null))) is { } job)
        {
            PublishCopy(job);
        }
    }

    public void DeleteLetter()
    {
        if (world.Pick(Model.Current.Where(each => each.Letter is not null)) is { Letter: { } letter } job)
        {
            world.Note($"delete the letter of {job}");
            world.Delete(letter);
            Model.DeleteLetter(job);
        }
    }

    private ModelJob PublishCopy(ModelJob job)
    {
        MessageHeader[] own = job.Message.Id is { } id ? [new(DeadLetterHeaders.SentBackId, id)] : [];
        TestMessage message = TestMessage.Of(job.Message) with
        {
            Id = world.CreateLetterId(job),
            Headers = [.. own, .. DeadLetter.CreateRepublishedHeaders([], ModelWorld.Topic, ModelWorld.Queue)],
        };
        JobId copy = world.Publish(ModelWorld.Topic, job.Position.Partition.Partition, message);
        world.Note($"send {job} back as {ModelJob.Describe(copy)}");
        return Model.SendBack(job, copy);
    }

    /// <summary>Mostly jobs that a command can change, but a job can also end while the command is in flight.</summary>
    private ModelJob[] Select()
    {
        ModelJob[] candidates = [.. Model.Current.Where(job => job.IsOpen || world.Chance(10))];
        candidates = world.Chance(40) && Array.FindAll(candidates, job => job.State == JobStatus.Dead) is [_, ..] dead ? dead : candidates;
        world.Random.Shuffle(candidates);
        return [.. candidates.Take(world.Chance(90) ? 1 : 8).OrderBy(job => job.Position, JobId.Order)];
    }

    private void Steer(SteerJobs command) => world.Apply(command with { By = Name }, GroupStatus.Steered);
}
