using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Wiber.Client.Hosting;

/// <summary>Provides extension methods that add Wiber to a host.</summary>
public static class WiberHostExtensions
{
    /// <summary>
    /// Registers a <see cref="WiberClient"/>, typed topics (<see cref="ITopic{T}"/>) and a health check named <c>wiber</c>. The
    /// cluster does not have to be running yet: consumers wait for it.
    /// </summary>
    /// <param name="builder">The application builder.</param>
    /// <param name="name">
    /// The name of the connection string. Its value is a list of node addresses, such as
    /// <c>http://localhost:9101,http://localhost:9102</c>, or the path of a cluster.toml.
    /// </param>
    /// <param name="configure">A function that modifies the client options, or null to use the defaults.</param>
    /// <exception cref="InvalidOperationException">Wiber has already been added.</exception>
    public static WiberBuilder AddWiber(
        this IHostApplicationBuilder builder, string name = "wiber", Func<WiberClientOptions, WiberClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return WiberServiceCollectionExtensions.Register(builder.Services, builder.Configuration, name, configure);
    }
}

/// <summary>Configures serialization, topics, queues and schedules. See <see cref="WiberHostExtensions.AddWiber"/>.</summary>
public sealed class WiberBuilder
{
    private readonly TopicTypes _types;
    private readonly Declarations _declarations;

    internal WiberBuilder(IServiceCollection services, TopicTypes types, Declarations declarations)
    {
        _declarations = declarations;
        Services = services;
        _types = types;
    }

    /// <summary>Gets the application's service collection.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Serializes messages as JSON by using a source-generated context. Call it once for each context.</summary>
    /// <param name="context">
    /// The context that lists each message type in a <see cref="JsonSerializableAttribute"/>. It supports trimming and native
    /// AOT.
    /// </param>
    public WiberBuilder UseJson(JsonSerializerContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        _types.Add(context.GetTypeInfo);
        return this;
    }

    /// <summary>
    /// Serializes messages as JSON by using the specified options. Types that the options do not cover are resolved by
    /// reflection, which is unavailable in trimmed and native AOT applications.
    /// </summary>
    [RequiresUnreferencedCode(
        "Reflection-based serialization is not compatible with trimming. Use the JsonSerializerContext overload.")]
    [RequiresDynamicCode(
        "Reflection-based serialization is not compatible with native AOT. Use the JsonSerializerContext overload.")]
    public WiberBuilder UseJson(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.MakeReadOnly(populateMissingResolver: true);
        _types.Add(type => options.TryGetTypeInfo(type, out JsonTypeInfo? found) ? found : null);
        return this;
    }

    /// <summary>
    /// Maps a message type to the topic that it is published to. A type that is consumed from one topic is mapped automatically.
    /// One that is consumed from several topics needs this call, or the host does not start.
    /// </summary>
    /// <exception cref="InvalidOperationException">The type is already mapped to another topic.</exception>
    public WiberBuilder AddTopic<T>(string topic)
    {
        _types.SetTopic(typeof(T), topic);
        Services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return this;
    }

    /// <summary>
    /// Declares a queue. The host creates it or replaces its policy once the cluster is reachable, and logs a change. Jobs and a
    /// pause stay.
    /// </summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="policy">
    /// The values that differ from the defaults, or null. Without a retention, the queue keeps its own. To read a topic of another
    /// name, set <see cref="QueuePolicy.Topic"/>.
    /// </param>
    /// <exception cref="InvalidOperationException">The queue is already declared with another policy.</exception>
    public WiberBuilder AddQueue(string queue, QueuePolicy? policy = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        policy ??= new QueuePolicy();
        if (!_declarations.Queues.TryAdd(queue, new QueueDeclaration(policy)) && _declarations.Queues[queue].Policy != policy)
        {
            throw new InvalidOperationException($"queue \"{queue}\" is already declared with another policy; call AddQueue once");
        }

        Services.AddHostedService<DeclarationService>();
        WiberConsumerExtensions.AddScheduleWatch(Services);
        return this;
    }

    /// <summary>
    /// Declares a schedule that starts a job. The host creates or replaces it once the cluster is reachable, and logs a change. A
    /// pause stays. To remove the schedule, replace the call with <see cref="RemoveSchedule"/>.
    /// </summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="name">The name of the schedule, which is unique in the cluster.</param>
    /// <param name="cron">A cron expression with five fields, or six with the second first; or an interval such as <c>@every 45m</c>.</param>
    /// <param name="queue">The queue.</param>
    /// <param name="job">The payload of each run.</param>
    /// <param name="options">
    /// The settings, or null. Here, <see cref="ScheduleOptions.SkipIfUnfinished"/> is true by default, unless
    /// <see cref="ScheduleOptions.Missed"/> is <see cref="MissedRuns.All"/>.
    /// </param>
    /// <exception cref="InvalidOperationException">A schedule of this name is already declared.</exception>
    public WiberBuilder AddSchedule<T>(string name, string cron, string queue, T job, ScheduleOptions? options = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(cron);
        ArgumentException.ThrowIfNullOrEmpty(queue);
        return Declare(name, new ScheduleDeclaration(
            cron,
            queue,
            () => JobPayload.Write(new TopicMessage<T>(job), _types.JsonOf<T>()),
            options ?? new()));
    }

    /// <summary>
    /// Declares that a schedule no longer exists. The host removes it once the cluster is reachable, and logs that. Its jobs
    /// stay.
    /// </summary>
    /// <param name="name">The name of the schedule, which does not have to exist.</param>
    /// <exception cref="InvalidOperationException">A schedule of this name is already declared.</exception>
    public WiberBuilder RemoveSchedule(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return Declare(name, schedule: null);
    }

    private WiberBuilder Declare(string name, ScheduleDeclaration? schedule)
    {
        if (!_declarations.Schedules.TryAdd(name, schedule))
        {
            throw new InvalidOperationException(
                $"schedule \"{name}\" is already declared; call AddSchedule or RemoveSchedule once");
        }

        Services.AddHostedService<DeclarationService>();
        return this;
    }
}
