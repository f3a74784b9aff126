using Microsoft.Extensions.Logging;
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
        IEnumerable<string> taken = _handlers.SelectMany(each => JobType.Of(each.Type).Names);
        if (taken.Intersect(JobType.Of(handler.Type).Names).FirstOrDefault() is { } name)
        {
            throw new InvalidOperationException(
                $"queue \"{queue}\" already has a handler for a job type named {name}; remove one, or rename its type");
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

    /// <exception cref="InvalidOperationException">A type has no JSON metadata.</exception>
    public BoundJobHandler[] Bind(TopicTypes types, ILogger logger) =>
        [.. _handlers.Select(handler => handler.Bind(types, Options?.ReceiveNull ?? false, logger))];
}

/// <summary>Runs the application's handler with the payload that was read for it.</summary>
internal delegate Task MessageHandler(MessageContext context, CancellationToken cancellationToken);

/// <summary>A handler as it was registered.</summary>
/// <param name="Type">The job type.</param>
/// <param name="Bind">Looks up the JSON metadata. Its second argument is <see cref="WiberConsumerOptions.ReceiveNull"/>.</param>
internal sealed record JobHandler(Type Type, Func<TopicTypes, bool, ILogger, BoundJobHandler> Bind)
{
    public string Name { get; } = JobType.Of(Type).Name;

    public static JobHandler Of<T>(Func<TopicTypes, Func<T, MessageContext, CancellationToken, Task>> create) =>
        new(typeof(T), (types, receivesNull, logger) =>
        {
            var reader = new PayloadReader<T>(types.JsonOf<T>());
            Func<T, MessageContext, CancellationToken, Task> handle = create(types);
            var type = JobType.Of(typeof(T));
            return new BoundJobHandler(type, reader.AcceptsAnyType, reader.Fits, reader.Matches, reader.IsComplete, message =>
            {
                T job = reader.ReadJob(message, receivesNull);
                foreach (string property in reader.ListNewlyMissing(message))
                {
                    logger.LogWarning(
                        "The payload of job {Id} lacks {Property}, so the handler of {Type} receives its default value. "
                        + "Further such jobs are not logged",
                        message.Id,
                        property,
                        type.Name);
                }

                return (context, cancellationToken) => handle(job, context, cancellationToken);
            });
        });
}

/// <summary>A handler with the JSON metadata of its type.</summary>
/// <param name="Type">The names of the job type.</param>
/// <param name="AcceptsAnyType">Whether the type has no properties of its own, as a string or a JsonElement.</param>
/// <param name="Fits">Whether a payload can be read as the type.</param>
/// <param name="Matches">Whether a payload has only properties of the type.</param>
/// <param name="IsComplete">Whether a payload has every property of the type.</param>
/// <param name="Read">Deserializes a payload, and throws <see cref="MessageFailedException"/> if it does not fit.</param>
internal sealed record BoundJobHandler(
    JobType Type,
    bool AcceptsAnyType,
    Func<Message, bool> Fits,
    Func<Message, bool> Matches,
    Func<Message, bool> IsComplete,
    Func<Message, MessageHandler> Read);
