using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

/// <summary>Starts, cancels and retries jobs, in the broker and in the model.</summary>
internal sealed class ModelUser(ModelWorld world)
{
    private const int Ids = 40;
    private const int Keys = 4;

    private ModelQueue Model => world.Model;

    /// <summary>Any partition can have any key, as it can after partitions were added.</summary>
    public void Start()
    {
        var message = new TestMessage(
            $"payload {world.Node.Log.Count}",
            Id: world.Chance(50) ? $"id {world.Random.Next(Ids)}" : null,
            Key: world.Chance(50) ? $"key {world.Random.Next(Keys)}" : null);
        int partition = world.Random.Next(world.Broker.FindConfig(ModelWorld.Topic)!.Partitions);
        MessageOutcome stored = world.Node.Publish(ModelWorld.Topic, partition, message)[0];
        JobId position = world.PositionOf(ModelWorld.Topic, stored);
        world.Note($"start {ModelJob.Describe(position)} {message.Id} {message.Key}{(stored.Duplicate ? " (duplicate)" : "")}");
        Model.Start(position, message, stored.Duplicate);
    }

    public void Cancel()
    {
        ModelJob[] jobs = Select();
        world.Note($"cancel {string.Join<ModelJob>(", ", jobs)}");
        Steer(new SteerJobs(ModelWorld.Queue) { Cancelled = [.. jobs.Select(job => job.Position)] });
        Array.ForEach(jobs, Model.Cancel);
    }

    public void Retry()
    {
        ModelJob[] jobs = Select();
        world.Note($"retry {string.Join<ModelJob>(", ", jobs)}");
        Steer(new SteerJobs(ModelWorld.Queue) { Retried = [.. jobs.Select(job => job.Position)] });
        Array.ForEach(jobs, Model.Retry);
    }

    /// <summary>Publishes the copy of a letter and deletes the letter, as <c>wiber dead retry</c> does.</summary>
    public void SendBack()
    {
        if (world.Pick(Model.Current.Where(each => each.Letter is not null)) is not { Letter: { } letter } job)
        {
            return;
        }

        MessageHeader[] own = job.Message.Id is { } id ? [new(DeadLetterHeaders.SentBackId, id)] : [];
        TestMessage message = job.Message with
        {
            Id = world.CreateLetterId(job),
            Headers = [.. own, .. DeadLetter.CreateRepublishedHeaders([], ModelWorld.Topic, ModelWorld.Queue)],
        };
        JobId copy = world.Publish(ModelWorld.Topic, job.Position.Partition.Partition, message);
        world.Note($"send {job} back as {ModelJob.Describe(copy)}");
        Model.SendBack(job, copy);
        Steer(new SteerJobs(ModelWorld.Queue) { SentBack = [new SentBackJob(job.Position, copy.Offset)] });
        world.Delete(letter);
    }

    /// <summary>Mostly jobs that a command can change, but a job can also end while the command is in flight.</summary>
    private ModelJob[] Select()
    {
        ModelJob[] candidates = [.. Model.Current.Where(job => job.IsOpen || world.Chance(10))];
        world.Random.Shuffle(candidates);
        return [.. candidates.Take(world.Chance(90) ? 1 : 8).OrderBy(job => job.Position, JobId.Order)];
    }

    private void Steer(SteerJobs command) => world.Apply(command, GroupStatus.Steered);
}
