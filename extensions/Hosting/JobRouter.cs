using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Wiber.Client.Api;
using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

/// <summary>Selects the handler of a job.</summary>
/// <param name="handlers">The handlers of a worker.</param>
/// <param name="types">The types that the host uses.</param>
/// <param name="acceptsOtherNames">Whether the only handler also runs a job of another name whose payload fits.</param>
/// <param name="logger">Receives a warning for each handler that is selected by a guess.</param>
internal sealed class JobRouter(BoundJobHandler[] handlers, TopicTypes types, bool acceptsOtherNames, ILogger logger)
{
    private readonly ConcurrentDictionary<string, bool> _warned = new(StringComparer.Ordinal);

    /// <summary>Returns null if no handler fits the job, or if several do.</summary>
    public BoundJobHandler? Find(Message job)
    {
        var type = JobType.Read(job);
        BoundJobHandler[] named = type is null ? handlers : ListDeclared(type);
        if (named.Length > 0)
        {
            // Other front ends name no type, and 0.7.0 names no declaring type.
            BoundJobHandler[] matching = named.Length == 1 ? named : Array.FindAll(named, each => each.Matches(job));
            return matching is [var single] ? single : null;
        }

        if (FindNamesake(job, type!) is { } copy)
        {
            if (_warned.TryAdd(copy.Type.Name, true))
            {
                logger.LogWarning(
                    "A job of the type {Type} runs in the handler of {Handler}, which is probably this service's copy of it, or "
                    + "the same type after a move. If so, add the job's type to it with [FormerJobName]; if not, rename one",
                    Describe(type!),
                    copy.Type.Origin!.Name);
            }

            return copy;
        }

        if (handlers is not [var only])
        {
            return null;
        }

        // The producer of a released program can have another name for the same type. But two nested types of one name, such
        // as CreateOrder.Command and DeleteOrder.Command, often have the same properties.
        if (!only.AcceptsAnyType && acceptsOtherNames && !only.Type.DiffersOnlyInDeclaringTypes(type!) && only.IsComplete(job))
        {
            if (_warned.TryAdd(only.Type.Name, true))
            {
                logger.LogWarning(
                    "A job of the type {Type} runs in the handler of {Handler}, because its payload fits. Give both types the same "
                    + "name, or declare the queue with AddQueue, after which such a job fails",
                    type!.Name,
                    only.Type.Name);
            }

            return only;
        }

        return only.AcceptsAnyType ? only : null;
    }

    /// <summary>Whether a job names a type that this worker does not know, but another version of it may.</summary>
    public bool HasUnknownType(Message job) => JobType.Read(job) is { } type && ListDeclared(type).Length == 0;

    /// <summary>The error of a job for which <see cref="Find"/> returns null.</summary>
    public MessageFailedException Reject(Message job)
    {
        string names = string.Join(", ", handlers.Select(handler => handler.Type.Name));
        return new(JobType.Read(job) switch
        {
            { } type when ListDeclared(type).Length == 0 =>
                $"this worker has no handler for the job type {Describe(type)}, only for {names}; register one with AddWiberWorker, "
                + (!type.HasRoleName && ListNamesakes(type) is [var namesake]
                    ? $"or add [FormerJobName(\"{Describe(type)}\")] to {namesake.Type.Name} if that is the same job"
                    : "or add [FormerJobName] to a renamed type"),
            var type => $"the job names {(type is null ? "no type" : $"the ambiguous type {type.Name}")}, and its payload "
                + $"does not match exactly one of {names}; send the type's name in the header {JobType.ShortNameHeader}",
        });
    }

    /// <summary>The name of a job's type, with its namespace if a handler has the same name.</summary>
    private string Describe(JobType type) =>
        type.Origin is { } origin && Array.Exists(handlers, each => each.Type.Name == type.Name) ? origin.Name : type.Name;

    /// <summary>
    /// Guesses the handler of a type that a deploy has moved, or that of this service's copy of another service's type. A program
    /// that has the job's exact type needs neither.
    /// </summary>
    private BoundJobHandler? FindNamesake(Message job, JobType type)
    {
        if (type.Origin is { } origin && types.Has(origin))
        {
            return null;
        }

        if (ListNamed(type) is [var inOtherNamespace])
        {
            return inOtherNamespace.Fits(job) ? inOtherNamespace : null;
        }

        if (Array.FindAll(handlers, each => each.Type.DiffersOnlyInNesting(type) && each.Matches(job) && each.IsComplete(job))
            is [var moved])
        {
            return moved;
        }

        // In another version of one assembly, Orders.Delete and Customers.Delete are different jobs.
        return ListNamesakes(type) is [var copy] && type.Origin is { } other && !(type.HasRoleName && other.IsNested)
            && other.FindAssembly() is null && copy.Fits(job)
                ? copy
                : null;
    }

    /// <summary>The named handlers, except one whose type only has the same name in another namespace.</summary>
    private BoundJobHandler[] ListDeclared(JobType type) =>
        Array.FindAll(ListNamed(type), each => type.Origin is null || each.Type.Name != type.Name
            || each.Type.Origin!.FullName == type.Origin.FullName || each.Type.IsJoinedWith(type));

    private BoundJobHandler[] ListNamesakes(JobType type) =>
        Array.FindAll(handlers, each => each.Type.DiffersOnlyInDeclaringTypes(type));

    /// <summary>After a rollback, the job's former name can belong to another handler than its current one.</summary>
    private BoundJobHandler[] ListNamed(JobType type) =>
        type.Names.Length > 0 && Array.Find(handlers, each => each.Type.Name == type.Name) is { } current
            ? [current]
            : Array.FindAll(handlers, each => each.Type.Includes(type));
}
