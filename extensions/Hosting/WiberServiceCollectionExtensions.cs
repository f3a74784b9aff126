using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Wiber.Client.Hosting;

/// <summary>Provides extension methods that add Wiber to a service collection.</summary>
public static class WiberServiceCollectionExtensions
{
    private const string DefaultConnectionName = "wiber";
    private const string HealthCheckName = "wiber";

    /// <summary>
    /// Registers a <see cref="WiberClient"/> and its interfaces, typed topics (<see cref="ITopic{T}"/>) and a health check named
    /// <c>wiber</c>. The client uses the configured <see cref="WiberConnectionOptions"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">Wiber has already been added.</exception>
    public static WiberBuilder AddWiber(this IServiceCollection services) =>
        Register(services, configuration: null, DefaultConnectionName, configure: null);

    /// <summary>Registers Wiber like <see cref="AddWiber(IServiceCollection)"/>, and sets its options in code.</summary>
    /// <exception cref="InvalidOperationException">Wiber has already been added.</exception>
    public static WiberBuilder AddWiber(this IServiceCollection services, Action<WiberConnectionOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        WiberBuilder builder = services.AddWiber();
        services.AddOptions<WiberConnectionOptions>().Configure(configure).ValidateOnStart();
        return builder;
    }

    /// <summary>
    /// Registers Wiber like <see cref="AddWiber(IServiceCollection)"/>, and binds its options to a configuration section without
    /// reflection. An unknown key or an invalid value fails the start of the host.
    /// </summary>
    /// <exception cref="InvalidOperationException">Wiber has already been added.</exception>
    public static WiberBuilder AddWiber(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddWiber(options => options.Bind(section));
    }

    internal static WiberBuilder Register(
        IServiceCollection services, IConfiguration? configuration, string name, Func<WiberClientOptions, WiberClientOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Any(service => service.ServiceType == typeof(TopicTypes)))
        {
            throw new InvalidOperationException("AddWiber has already been called; a host can connect to only one cluster");
        }

        var types = new TopicTypes();
        var declarations = new Declarations();
        services.AddOptions();
        services.AddSingleton(types);
        services.AddSingleton(declarations);
        services.AddSingleton(typeof(ITopic<>), typeof(Topic<>));
        services.AddSingleton(provider => new JobStarter(provider.GetRequiredService<WiberClient>(), types, declarations));
        services.TryAddTransient<IJobStarter>(provider => provider.GetRequiredService<JobStarter>());
        services.AddSingleton(new DeployTiming());
        services.AddSingleton<ScheduleWatch>();
        services.AddSingleton<ConsumerStates>();
        services.TryAddSingleton(
            provider => CreateClient(provider, configuration ?? provider.GetService<IConfiguration>(), name, configure));
        services.TryAddTransient<IWiberPublisher, ClientAdapter>();
        services.TryAddTransient<IWiberReader, ClientAdapter>();
        services.TryAddTransient<IWiberRequestClient, ClientAdapter>();
        services.AddHealthChecks().AddCheck<ClusterHealthCheck>(HealthCheckName);
        return new WiberBuilder(services, types, declarations);
    }

    private static WiberClient CreateClient(
        IServiceProvider provider, IConfiguration? configuration, string name, Func<WiberClientOptions, WiberClientOptions>? configure)
    {
        ILogger? logger = provider.GetService<ILoggerFactory>()?.CreateLogger<WiberClient>();
        WiberConnectionOptions settings = provider.GetRequiredService<IOptions<WiberConnectionOptions>>().Value;
        WiberClientOptions options = settings.ToClientOptions() with { Report = line => logger?.LogWarning("{Report}", line) };
        options = configure?.Invoke(options) ?? options;
        return settings.ConnectionString is { } text
            ? ClusterAddress.Open(text, "the option ConnectionString", options)
            : ClusterAddress.Open(configuration?.GetConnectionString(name), $"ConnectionStrings:{name}", options);
    }
}
