using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Wiber.Client.Hosting;

/// <summary>Adds Wiber to a service.</summary>
public static class WiberHostExtensions
{
    private const string HealthCheckName = "wiber";

    /// <summary>
    /// Adds a <see cref="WiberClient"/>, topics with types (<see cref="ITopic{T}"/>) and a health check named <c>wiber</c>. The cluster
    /// need not be there yet: consumers wait for it.
    /// </summary>
    /// <param name="builder">The application's builder.</param>
    /// <param name="name">
    /// The connection string that says where the cluster is: addresses of nodes, such as
    /// <c>http://localhost:9101,http://localhost:9102</c>, or the path of its cluster.toml.
    /// </param>
    /// <param name="configure">Changes the client's options; null to leave them.</param>
    /// <exception cref="InvalidOperationException">Wiber was added already.</exception>
    public static WiberBuilder AddWiber(
        this IHostApplicationBuilder builder, string name = "wiber", Func<WiberClientOptions, WiberClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.Services.Any(service => service.ServiceType == typeof(TopicTypes)))
        {
            throw new InvalidOperationException("Wiber was added already; one service has one cluster");
        }

        var types = new TopicTypes();
        IConfiguration configuration = builder.Configuration;
        builder.Services.AddSingleton(types);
        builder.Services.AddSingleton(typeof(ITopic<>), typeof(Topic<>));
        builder.Services.AddSingleton<ConsumerStates>();
        builder.Services.TryAddSingleton(services =>
        {
            ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger<WiberClient>();
            var options = new WiberClientOptions
            {
                WaitsForCluster = true,
                Report = sentence => logger.LogWarning("{Report}", sentence),
            };
            return ClusterAddress.Open(configuration.GetConnectionString(name), name, configure?.Invoke(options) ?? options);
        });
        builder.Services.AddHealthChecks().AddCheck<ClusterHealthCheck>(HealthCheckName);
        return new WiberBuilder(builder.Services, types);
    }
}

/// <summary>What a service does with Wiber. See <see cref="WiberHostExtensions.AddWiber"/>.</summary>
public sealed class WiberBuilder
{
    private readonly TopicTypes _types;

    internal WiberBuilder(IServiceCollection services, TopicTypes types)
    {
        Services = services;
        _types = types;
    }

    /// <summary>The services of the application.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Messages are JSON, written and read as these types say. It may be said for several contexts.</summary>
    /// <param name="context">
    /// Has the types of messages, each with <see cref="JsonSerializableAttribute"/>. Trimmed and native programs need no more.
    /// </param>
    public WiberBuilder UseJson(JsonSerializerContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        _types.Add(context.GetTypeInfo);
        return this;
    }

    /// <summary>
    /// Messages are JSON, written and read as these options say. Types that they do not name are found by reflection, which trimmed and
    /// native programs cannot do.
    /// </summary>
    [RequiresUnreferencedCode("A JsonSerializerContext has all that is needed.")]
    [RequiresDynamicCode("A JsonSerializerContext has all that is needed.")]
    public WiberBuilder UseJson(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.MakeReadOnly(populateMissingResolver: true);
        _types.Add(type => options.TryGetTypeInfo(type, out JsonTypeInfo? found) ? found : null);
        return this;
    }

    /// <summary>Says where messages of a type are published. Not needed for a type that the service consumes.</summary>
    /// <exception cref="InvalidOperationException">They have another topic already.</exception>
    public WiberBuilder AddTopic<T>(string topic)
    {
        _types.SetTopic(typeof(T), topic);
        Services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return this;
    }
}
