using Wiber.Client.Api;
using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

/// <summary>Selects the handler of a job.</summary>
/// <param name="handlers">The handlers of a worker.</param>
/// <param name="warnOfType">
/// Receives the names of a job's type and its handler's if they differ. If it is null, such a job has no handler.
/// </param>
internal sealed class JobRouter(BoundJobHandler[] handlers, Action<string, string>? warnOfType)
{
    /// <summary>Returns null if no handler fits the job, or if several do.</summary>
    public BoundJobHandler? Find(Message job)
    {
        var type = JobType.Read(job);
        BoundJobHandler[] named = type is null ? handlers : ListNamed(type);
        if (named.Length > 0)
        {
            // Other front ends name no type, and 0.7.0 names no declaring type.
            BoundJobHandler[] matching = named.Length == 1 ? named : Array.FindAll(named, each => each.Matches(job));
            return matching is [var single] ? single : null;
        }

        // Another service can have a nested copy of a top-level type.
        if (Array.FindAll(handlers, each => each.Type.DiffersOnlyInNesting(type!) && each.Matches(job) && each.IsComplete(job))
            is [var copy])
        {
            return copy;
        }

        if (handlers is not [var only])
        {
            return null;
        }

        // The producer of a released program can have another name for the same type. But two nested types of one name, such
        // as CreateOrder.Command and DeleteOrder.Command, often have the same properties.
        if (!only.AcceptsAnyType && warnOfType is not null
            && !only.Type.DiffersOnlyInDeclaringTypes(type!) && only.IsComplete(job))
        {
            warnOfType(type!.Name, only.Type.Name);
            return only;
        }

        return only.AcceptsAnyType ? only : null;
    }

    /// <summary>Whether a job names a type that this worker does not know, but another version of it may.</summary>
    public bool HasUnknownType(Message job) => JobType.Read(job) is { } type && ListNamed(type).Length == 0;

    /// <summary>The error of a job for which <see cref="Find"/> returns null.</summary>
    public MessageFailedException Reject(Message job)
    {
        string names = string.Join(", ", handlers.Select(handler => handler.Type.Name));
        return new(JobType.Read(job) switch
        {
            { } type when ListNamed(type).Length == 0 =>
                $"this worker has no handler for the job type {type.Name}, only for {names}; register one with AddWiberWorker, "
                + "or add [FormerJobName] to a renamed type",
            var type => $"the job names {(type is null ? "no type" : $"the ambiguous type {type.Name}")}, and its payload "
                + $"does not match exactly one of {names}; send the type's name in the header {JobType.ShortNameHeader}",
        });
    }

    /// <summary>After a rollback, the job's former name can belong to another handler than its current one.</summary>
    private BoundJobHandler[] ListNamed(JobType type) =>
        type.Names.Length > 0 && Array.Find(handlers, each => each.Type.Name == type.Name) is { } current
            ? [current]
            : Array.FindAll(handlers, each => each.Type.Includes(type));
}
