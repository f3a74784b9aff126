using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

#pragma warning disable RS0026 // The overloads of AddWiberWorker differ in their number of type parameters.

/// <summary>Provides extension methods that register hosted consumers.</summary>
public static class WiberConsumerExtensions
{
    /// <summary>
    /// Registers a consumer that handles the messages of a topic while the host runs. It can start before the cluster does, and
    /// resumes after any cluster failure. On shutdown, messages in flight are finished and committed first.
    /// </summary>
    /// <typeparam name="T">The message type, which is deserialized from JSON.</typeparam>
    /// <param name="services">The service collection, after a call to <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="topic">The topic. It does not have to exist yet.</param>
    /// <param name="group">The consumer group. Services in the same group share the messages.</param>
    /// <param name="handle">
    /// The message handler. A message succeeds if the handler returns, and fails if it throws or the payload does not fit the
    /// type. A tombstone arrives as null. The token is canceled when the host's shutdown timeout expires.
    /// </param>
    /// <param name="options">The consumer options, or null to use the defaults.</param>
    public static IServiceCollection AddWiberConsumer<T>(
        this IServiceCollection services,
        string topic,
        string group,
        Func<T, MessageContext, CancellationToken, Task> handle,
        WiberConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentNullException.ThrowIfNull(handle);
        options ??= new WiberConsumerOptions();
        options.Require(isQueue: false);
        TopicTypes types = FindTypes(services, nameof(AddWiberConsumer));
        types.AddConsumer(typeof(T), topic, options.DeadLetterTopic);

        AddService(services, _ => new ConsumerDescription(topic, group, options, _ =>
        {
            types.RequireUnambiguousTopic(typeof(T));

            // The default of a value type would look like a message.
            var reader = new PayloadReader<T>(types.JsonOf<T>(), receivesNull: options.ReceiveNull || !typeof(T).IsValueType);
            return (context, cancellationToken) => handle(reader.Read(context.Message), context, cancellationToken);
        }));

        // Native programs cannot make one for a struct out of the general one.
        services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return services;
    }

    /// <summary>
    /// Registers the handler of a job type in a queue. The handlers of a queue share one worker, which runs by the
    /// queue's policy while the host runs. A job fails if no worker has a handler of its type's name (see
    /// <see cref="JobNameAttribute"/>), or if its payload does not fit that type. To declare the queue, call
    /// <see cref="WiberBuilder.AddQueue"/>. To start jobs, inject <see cref="IJobStarter"/>.
    /// </summary>
    /// <typeparam name="T">The job type, which is deserialized from JSON. A string also receives plain text.</typeparam>
    /// <param name="services">The service collection, after a call to <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="queue">The queue name. Until the queue is declared, the worker logs an error and retries.</param>
    /// <param name="handle">The job handler. A job succeeds if the handler returns, and fails if it throws.</param>
    /// <param name="options">The worker's own options, which apply to all handlers of the queue, or null.</param>
    /// <exception cref="InvalidOperationException">
    /// Another handler of the queue has other options, or a type of the same name.
    /// </exception>
    public static IServiceCollection AddWiberWorker<T>(
        this IServiceCollection services, string queue, Func<T, MessageContext, CancellationToken, Task> handle, WiberConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        return AddHandler(services, queue, JobHandler.Of<T>(_ => handle), options);
    }

    /// <summary>
    /// Registers a class as the handler of a job type, like <see cref="AddWiberWorker{T}"/>. Unless the class is already a
    /// service, it becomes a scoped one.
    /// </summary>
    /// <typeparam name="T">The job type, which is deserialized from JSON.</typeparam>
    /// <typeparam name="THandler">The handler, whose constructor receives its services.</typeparam>
    /// <param name="services">The service collection, after a call to <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="options">The worker's own options, which apply to all handlers of the queue, or null.</param>
    /// <exception cref="InvalidOperationException">
    /// Another handler of the queue has other options, or a type of the same name.
    /// </exception>
    public static IServiceCollection AddWiberWorker<
        T, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IServiceCollection services, string queue, WiberConsumerOptions? options = null)
        where THandler : class, IJobHandler<T>
    {
        services.AddWiberWorker<T>(
            queue, (job, context, stop) => context.Get<THandler>().HandleAsync(job, context, stop), options);
        services.TryAddScoped<THandler>();
        return services;
    }

    /// <summary>
    /// Registers a handler like <see cref="AddWiberWorker{T}"/>, and stores the value that it returns for
    /// <see cref="IJobStarter.GetResultAsync"/>. The value is durable before the job is done, and replaces its other output.
    /// </summary>
    /// <typeparam name="T">The job type, which is deserialized from JSON. A string also receives plain text.</typeparam>
    /// <typeparam name="TResult">The result type. A result of more than 512 KiB of JSON fails the job permanently.</typeparam>
    /// <param name="services">The service collection, after a call to <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="handle">The job handler. A job succeeds if the handler returns, and fails if it throws.</param>
    /// <param name="options">The worker's own options, which apply to all handlers of the queue, or null.</param>
    /// <exception cref="InvalidOperationException">
    /// Another handler of the queue has other options, or a type of the same name.
    /// </exception>
    public static IServiceCollection AddWiberWorkerWithResult<T, TResult>(
        this IServiceCollection services,
        string queue,
        Func<T, MessageContext, CancellationToken, Task<TResult>> handle,
        WiberConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        var handler = JobHandler.Of<T>(types =>
        {
            JsonTypeInfo<TResult> json = types.JsonOf<TResult>();
            return async (job, context, cancellationToken) => await JobPayload.StoreResultAsync(
                context.Message.Job!, await handle(job, context, cancellationToken).ConfigureAwait(false), json)
                    .ConfigureAwait(false);
        });
        return AddHandler(services, queue, handler, options);
    }

    internal static void AddScheduleWatch(IServiceCollection services) =>
        services.AddHostedService(provider => provider.GetRequiredService<ScheduleWatch>());

    private static IServiceCollection AddHandler(
        IServiceCollection services, string queue, JobHandler handler, WiberConsumerOptions? options)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(queue);
        options?.Require(isQueue: true);
        TopicTypes types = FindTypes(services, nameof(AddWiberWorker));
        JobHandlers[] workers =
            [.. services.Where(each => each.ServiceType == typeof(JobHandlers))
                .Select(each => (JobHandlers)each.ImplementationInstance!)
                .Where(each => each.Queue == queue)];

        // A second registration of a queue's only type is a second worker.
        if (!Array.TrueForAll(workers, each => each.HasOnly(handler.Type)))
        {
            Array.ForEach(workers, each => each.Add(handler, options));
            return services;
        }

        var worker = new JobHandlers(queue);
        worker.Add(handler, options);
        services.AddSingleton(worker);
        AddService(services, provider => DescribeWorker(worker, types, provider));
        AddScheduleWatch(services);
        return services;
    }

    private static ConsumerDescription DescribeWorker(JobHandlers worker, TopicTypes types, IServiceProvider provider)
    {
        QueueDeclaration? declaration = provider.GetRequiredService<Declarations>().Queues.GetValueOrDefault(worker.Queue);
        return new ConsumerDescription(worker.Queue, worker.Queue, worker.Options ?? new(), Bind)
        {
            IsQueue = true,
            Ready = declaration?.Decided.Task ?? Task.CompletedTask,
        };

        MessageHandler Bind(ILogger logger)
        {
            var router = new JobRouter(worker.Bind(types));
            DeployTiming timing = provider.GetRequiredService<DeployTiming>();
            var unknown = new UnknownJobs(provider.GetRequiredService<WiberClient>(), worker.Queue, types, timing, logger);
            provider.GetRequiredService<ScheduleWatch>().AddWorker(worker.Queue, router);
            return (context, stop) => router.Find(context.Message)?.Handle(context, stop) ?? RejectAsync(context.Message, stop);

            async Task RejectAsync(Message job, CancellationToken stop)
            {
                MessageFailedException error = router.Reject(job);
                if (!router.HasUnknownType(job) || !await unknown.TryPostponeAsync(job, error.Message, stop).ConfigureAwait(false))
                {
                    throw error;
                }
            }
        }
    }

    private static TopicTypes FindTypes(IServiceCollection services, string method) =>
        (TopicTypes?)services.FirstOrDefault(service => service.ServiceType == typeof(TopicTypes))?.ImplementationInstance
        ?? throw new InvalidOperationException($"call AddWiber before {method}");

    private static void AddService(IServiceCollection services, Func<IServiceProvider, ConsumerDescription> describe) =>
        services.AddSingleton<IHostedService>(
            provider => ActivatorUtilities.CreateInstance<ConsumerService>(provider, describe(provider)));
}

/// <summary>Describes a hosted consumer or worker.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Group">The group or queue.</param>
/// <param name="Options">The options.</param>
/// <param name="Bind">Returns the handler. It throws to fail the start of the host.</param>
internal sealed record ConsumerDescription(string Topic, string Group, WiberConsumerOptions Options, Func<ILogger, MessageHandler> Bind)
{
    /// <summary>Whether the group is a queue, which determines the topic.</summary>
    public bool IsQueue { get; init; }

    /// <summary>Completes when the consumer may join.</summary>
    public Task Ready { get; init; } = Task.CompletedTask;
}
