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

/// <summary>Provides extension methods that add Wiber to a host.</summary>
public static class WiberHostExtensions
{
    private const string HealthCheckName = "wiber";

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
        if (builder.Services.Any(service => service.ServiceType == typeof(TopicTypes)))
        {
            throw new InvalidOperationException("AddWiber has already been called; a host can connect to only one cluster");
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

/// <summary>Configures serialization and topics for Wiber. See <see cref="WiberHostExtensions.AddWiber"/>.</summary>
public sealed class WiberBuilder
{
    private readonly TopicTypes _types;

    internal WiberBuilder(IServiceCollection services, TopicTypes types)
    {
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
    /// Maps a message type to the topic that it is published to. A type that the service consumes is mapped automatically.
    /// </summary>
    /// <exception cref="InvalidOperationException">The type is already mapped to another topic.</exception>
    public WiberBuilder AddTopic<T>(string topic)
    {
        _types.SetTopic(typeof(T), topic);
        Services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return this;
    }
}
