using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

/// <summary>Selects the handler of a job by the name of its type.</summary>
internal sealed class JobRouter(BoundJobHandler[] handlers)
{
    /// <summary>Returns null if the job has no handler, or several.</summary>
    public BoundJobHandler? Find(Message job) => ListHandlers(job) is [var only] ? only : null;

    /// <summary>Whether a job names a type that this worker does not know, but another version of it may.</summary>
    public bool HasUnknownType(Message job) => ListHandlers(job).Length == 0;

    /// <summary>The error of a job for which <see cref="Find"/> returns null.</summary>
    public MessageFailedException Reject(Message job)
    {
        string? name = JobType.Read(job)?.Name;
        string names = string.Join(", ", handlers.Select(handler => handler.Type.Name));
        if (HasUnknownType(job))
        {
            return new($"this worker has no handler for the job type {name}, only for {names}; register one with AddWiberWorker, "
                + $"or add [FormerJobName(\"{name}\")] to the type that is the same job");
        }

        return new($"the job names {(name is null ? "no type" : $"the ambiguous type {name}")}, and this worker has several "
            + $"handlers; start it with one of these names in the header {JobType.NameHeader}: {names}");
    }

    private BoundJobHandler[] ListHandlers(Message job)
    {
        if (JobType.Read(job) is not { } type)
        {
            return handlers;
        }

        // After a rollback, the job's former name can belong to another handler than its current one.
        return Array.Find(handlers, each => each.Type.Name == type.Name) is { } current
            ? [current]
            : Array.FindAll(handlers, each => each.Type.Includes(type));
    }
}
