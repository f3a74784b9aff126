using Wiber.Client.Api;
using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

/// <summary>The handlers that one worker has for its queue, one for each job type. It is complete once the host starts.</summary>
internal sealed class JobHandlers(string queue)
{
    private readonly List<JobHandler> _handlers = [];

    public string Queue => queue;

    /// <summary>The options of the worker, or null if no handler has specified any.</summary>
    public WiberConsumerOptions? Options { get; private set; }

    public bool HasOnly(Type type) => _handlers is [var only] && only.Type == type;

    /// <exception cref="InvalidOperationException">The handler conflicts with another one.</exception>
    public void Add(JobHandler handler, WiberConsumerOptions? options)
    {
        if (_handlers.Exists(each => each.Name == handler.Name))
        {
            throw new InvalidOperationException(
                $"queue \"{queue}\" already has a handler for a job type named {handler.Name}; remove one, or rename its type");
        }

        if (options is not null && Options is not null && options != Options)
        {
            throw new InvalidOperationException(
                $"the handlers of queue \"{queue}\" share one worker, but that of {handler.Name} has other WiberConsumerOptions; "
                + "specify the options once, or use a queue for each type");
        }

        _handlers.Add(handler);
        Options ??= options;
    }

    /// <summary>Returns the function that runs a job in the handler of its type.</summary>
    /// <param name="types">The JSON metadata.</param>
    /// <param name="warnOfType">
    /// Receives the names of a job's type and its handler's if they differ. If it is null, such a job fails instead.
    /// </param>
    /// <exception cref="InvalidOperationException">A type has no JSON metadata.</exception>
    public Func<Message, MessageHandler?> Bind(TopicTypes types, Action<string, string>? warnOfType)
    {
        BoundJobHandler[] all = [.. _handlers.Select(handler => handler.Bind(types, Options?.ReceiveNull ?? false))];
        string names = string.Join(", ", all.Select(handler => handler.Name));
        return message =>
        {
            string? type = message.FindHeader(JobPayload.TypeHeader);
            if (Array.Find(all, handler => handler.Name == type) is { } named)
            {
                return named.Read(message);
            }

            if (all is [var only] && (type is null || only.AcceptsAnyType))
            {
                return only.Read(message);
            }

            // The producer of a released program can have another name for the same type.
            if (all is [var similar] && warnOfType is not null && similar.IsComplete(message))
            {
                warnOfType(type!, similar.Name);
                return similar.Read(message);
            }

            // Other front ends name no type.
            return type is null && Array.FindAll(all, handler => handler.Matches(message)) is [var matching]
                ? matching.Read(message)
                : throw new MessageFailedException(type is null
                    ? $"the job names no type, and its payload does not match exactly one of {names}; "
                        + $"send the type's name in the header {JobPayload.TypeHeader}"
                    : $"this worker has no handler for the job type {type}, only for {names}; register one with AddWiberWorker");
        };
    }
}

/// <summary>Runs the application's handler with the payload that was read for it.</summary>
internal delegate Task MessageHandler(MessageContext context, CancellationToken cancellationToken);

/// <summary>A handler as it was registered.</summary>
/// <param name="Type">The job type.</param>
/// <param name="Bind">Looks up the JSON metadata. Its second argument is <see cref="WiberConsumerOptions.ReceiveNull"/>.</param>
internal sealed record JobHandler(Type Type, Func<TopicTypes, bool, BoundJobHandler> Bind)
{
    public string Name { get; } = JobPayload.NameOf(Type);

    public static JobHandler Of<T>(Func<TopicTypes, Func<T, MessageContext, CancellationToken, Task>> create) =>
        new(typeof(T), (types, receivesNull) =>
        {
            var reader = new PayloadReader<T>(types.JsonOf<T>());
            Func<T, MessageContext, CancellationToken, Task> handle = create(types);
            string name = JobPayload.NameOf(typeof(T));
            return new BoundJobHandler(name, reader.AcceptsAnyType, reader.Matches, reader.IsComplete, message =>
            {
                T job = reader.ReadJob(message, receivesNull);
                return (context, cancellationToken) => handle(job, context, cancellationToken);
            });
        });
}

/// <summary>A handler with the JSON metadata of its type.</summary>
/// <param name="Name">The name of the job type.</param>
/// <param name="AcceptsAnyType">Whether the type has no properties of its own, as a string or a JsonElement.</param>
/// <param name="Matches">Whether a payload has only properties of the type.</param>
/// <param name="IsComplete">Whether a payload has every property of the type.</param>
/// <param name="Read">Deserializes a payload, and throws <see cref="MessageFailedException"/> if it does not fit.</param>
internal sealed record BoundJobHandler(
    string Name,
    bool AcceptsAnyType,
    Func<Message, bool> Matches,
    Func<Message, bool> IsComplete,
    Func<Message, MessageHandler> Read);
