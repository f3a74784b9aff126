using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Hosting;

namespace Wiber.FrontEndTests.Client.Hosting;

public sealed class OptionsBindingTests
{
    [Fact]
    public void Every_client_option_is_bound() => AssertBound(new WiberClientOptions { WaitsForCluster = true }, section =>
    {
        using ServiceProvider services = new ServiceCollection().AddWiber(section).Services.BuildServiceProvider();
        return services.GetRequiredService<IOptions<WiberConnectionOptions>>().Value.ToClientOptions();
    });

    [Theory]
    [InlineData("Token", "secret", null)]
    [InlineData("CallTimeout", "00:00:10", 10d)]
    [InlineData("CallTimeout", "00:00:30", 30d)]
    public void The_configuration_binder_sets_only_a_configured_deadline(string key, string value, double? seconds)
    {
        WiberClientOptions existing = new WiberClientOptions().WithIdleTimeout(TimeSpan.FromMinutes(1));
        SectionOf(key, value).Bind(existing);

        Assert.Equal(seconds, SectionOf(key, value).Get<WiberClientOptions>()!.Deadline?.TotalSeconds);
        Assert.Equal(seconds, existing.Deadline?.TotalSeconds);
    }

    [Fact]
    public void A_time_can_be_a_duration() =>
        Assert.Equal(TimeSpan.FromMinutes(90), WiberConsumerOptions.FromConfiguration(SectionOf("TimeLimit", "1h30m")).TimeLimit);

    [Fact]
    public void Every_consumer_option_is_bound() => AssertBound(new WiberConsumerOptions(), WiberConsumerOptions.FromConfiguration);

    [Theory]
    [InlineData("Tokn", "secret", "Wiber:Tokn is not a setting")]
    [InlineData("CallTimeout", "10", "Wiber:CallTimeout is \"10\", but must be a time")]
    [InlineData("CallTimeout", "-00:00:01", "must be a time")]
    [InlineData("CallTimeout", "24:00:00", "must be a time")]
    [InlineData("CallTimeout", "5M", "must be a time")]
    [InlineData("ConnectionString:0", "a", "must be a single value")]
    [InlineData("WaitsForCluster", "yes", "must be true or false")]
    public async Task An_invalid_setting_fails_the_start(string key, string value, string expected)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddWiber(SectionOf(key, value));
        using IHost host = builder.Build();

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "ConnectionStrings:wiber is \"shared\"")]
    [InlineData("own", "the option ConnectionString is \"own\"")]
    [InlineData("", "set the option ConnectionString")]
    public void Only_an_unset_option_falls_back_to_the_connection_string(string? option, string expected)
    {
        using var configuration = new ConfigurationManager { ["ConnectionStrings:wiber"] = "shared" };
        using ServiceProvider services = new ServiceCollection().AddSingleton<IConfiguration>(configuration)
            .AddWiber(SectionOf("ConnectionString", option)).Services.BuildServiceProvider();

        InvalidOperationException error = Assert.Throws<InvalidOperationException>(services.GetRequiredService<WiberClient>);

        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    private static void AssertBound<T>(T defaults, Func<IConfiguration, T> bind)
    {
        Assert.Equal(defaults, bind(SectionOf("Subsection:Key", "ignored")));
        Assert.Equal(defaults, bind(SectionOf("Token", "")));
        foreach (PropertyInfo property in typeof(T).GetProperties().Where(each => !each.PropertyType.IsAssignableTo(typeof(Delegate))))
        {
            object value = property.GetValue(defaults) switch
            {
                bool flag => !flag,
                null when property.PropertyType == typeof(bool?) => true,
                int => 7,
                ReadConsistency => ReadConsistency.Local,
                FetchStart => FetchStart.Latest,
                _ => property.PropertyType == typeof(string) ? "text" : TimeSpan.FromMilliseconds(1500),
            };
            T bound = bind(SectionOf(property.Name.ToLowerInvariant(), value is FetchStart ? "latest" : value.ToString()));
            Assert.Equal((property.Name, value), (property.Name, property.GetValue(bound)!));
        }
    }

    private static IConfigurationSection SectionOf(string key, string? value) =>
        new ConfigurationManager { [$"Wiber:{key}"] = value }.GetSection("Wiber");
}
