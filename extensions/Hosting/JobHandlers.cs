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
                $"queue \"{queue}\" already has a handler for a job type named {name}; remove one, or give its type another [JobName]");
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
    public BoundJobHandler[] Bind(TopicTypes types) =>
        [.. _handlers.Select(handler => handler.Bind(types, Options?.ReceiveNull ?? false))];
}

/// <summary>Reads a message's payload, and runs the application's handler with it.</summary>
internal delegate Task MessageHandler(MessageContext context, CancellationToken cancellationToken);

/// <summary>A handler as it was registered.</summary>
/// <param name="Type">The job type.</param>
/// <param name="Bind">Looks up the JSON metadata. Its second argument is <see cref="WiberConsumerOptions.ReceiveNull"/>.</param>
internal sealed record JobHandler(Type Type, Func<TopicTypes, bool, BoundJobHandler> Bind)
{
    public string Name { get; } = JobType.Of(Type).Name;

    public static JobHandler Of<T>(Func<TopicTypes, Func<T, MessageContext, CancellationToken, Task>> create) =>
        new(typeof(T), (types, receivesNull) =>
        {
            var reader = new PayloadReader<T>(types.JsonOf<T>(), receivesNull);
            Func<T, MessageContext, CancellationToken, Task> handle = create(types);
            return new BoundJobHandler(JobType.Of(typeof(T)), (context, stop) => handle(reader.Read(context.Message), context, stop));
        });
}

/// <summary>A handler with the JSON metadata of its type.</summary>
internal sealed record BoundJobHandler(JobType Type, MessageHandler Handle);
