using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Wiber.Client.Hosting;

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
    /// The message handler. A message succeeds if the handler returns, and fails if it throws. The token is canceled when the
    /// host's shutdown timeout expires.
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
        var consumer = new ConsumerDescription<T>(topic, group, handle, options ?? new WiberConsumerOptions());
        AddService(services, consumer, nameof(AddWiberConsumer)).AddConsumer(typeof(T), topic, consumer.Options.DeadLetterTopic);

        // Native programs cannot make one for a struct out of the general one.
        services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return services;
    }

    /// <summary>
    /// Registers a worker that runs the jobs of a declared queue by its policy while the host runs. Until the queue is declared, the
    /// worker logs an error and retries. To start jobs, inject <see cref="JobStarter"/>.
    /// </summary>
    /// <typeparam name="T">The job type, which is deserialized from JSON.</typeparam>
    /// <param name="services">The service collection, after a call to <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="handle">The job handler. A job succeeds if the handler returns, and fails if it throws.</param>
    /// <param name="options">The worker's own options, or null.</param>
    public static IServiceCollection AddWiberWorker<T>(
        this IServiceCollection services, string queue, Func<T, MessageContext, CancellationToken, Task> handle, WiberConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(queue);
        ArgumentNullException.ThrowIfNull(handle);
        var worker = new ConsumerDescription<T>(queue, queue, handle, (options ?? new()) with { Queue = true }) { IsDeclared = true };
        AddService(services, worker, nameof(AddWiberWorker));
        return services;
    }

    private static TopicTypes AddService<T>(IServiceCollection services, ConsumerDescription<T> consumer, string method)
    {
        consumer.Options.Require();
        var types = (TopicTypes?)services.FirstOrDefault(service => service.ServiceType == typeof(TopicTypes))?.ImplementationInstance
            ?? throw new InvalidOperationException($"call AddWiber before {method}");
        services.AddSingleton<IHostedService>(provider => ActivatorUtilities.CreateInstance<ConsumerService<T>>(provider, consumer));
        return types;
    }
}

/// <summary>What a consumer of a service does.</summary>
internal sealed record ConsumerDescription<T>(
    string Topic, string Group, Func<T, MessageContext, CancellationToken, Task> Handle, WiberConsumerOptions Options)
{
    /// <summary>Whether the group must be a declared queue, which determines the topic.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Nullable reference types are erased at run time, so only a nullable value type shows that it accepts null.</summary>
    public bool ReceivesNull { get; } = Options.ReceiveNull || Nullable.GetUnderlyingType(typeof(T)) is not null;
}
