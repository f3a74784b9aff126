using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Hosting;

namespace Wiber.FrontEndTests.Client.Hosting;

/// <summary>Wiber in a service, as far as it needs no cluster.</summary>
public sealed partial class HostingTests
{
    [Theory]
    [InlineData(null, "set ConnectionStrings:shop to node addresses")]
    [InlineData("localhost:9101", "must be node addresses, such as http://localhost:9101")]
    [InlineData("http://localhost:9101,elsewhere", "must be node addresses")]
    [InlineData("missing.toml", "the path of an existing cluster.toml")]
    public void A_connection_string_that_leads_nowhere_says_what_it_should_be(string? text, string said)
    {
        HostApplicationBuilder builder = Build(("ConnectionStrings:shop", text));
        builder.AddWiber("shop");
        using ServiceProvider services = builder.Services.BuildServiceProvider();
        InvalidOperationException error = Assert.Throws<InvalidOperationException>(services.GetRequiredService<WiberClient>);
        Assert.Contains(said, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_topic_is_known_by_the_type_of_its_messages()
    {
        HostApplicationBuilder builder = Build(("ConnectionStrings:wiber", "http://localhost:9101"));
        builder.AddWiber().UseJson(TestJson.Default).AddTopic<Invoice>("invoices");
        builder.Services.AddWiberConsumer<Order>("orders", "billing", (_, _, _) => Task.CompletedTask);
        using ServiceProvider services = builder.Services.BuildServiceProvider();
        Assert.Equal("invoices", services.GetRequiredService<ITopic<Invoice>>().Name);
        Assert.Equal("orders", services.GetRequiredService<ITopic<Order>>().Name);
        InvalidOperationException error = Assert.Throws<InvalidOperationException>(services.GetRequiredService<ITopic<string>>);
        Assert.Contains("AddTopic<String>(\"...\")", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_type_may_be_consumed_from_one_topic_and_published_to_another()
    {
        HostApplicationBuilder builder = Build(("ConnectionStrings:wiber", "http://localhost:9101"));
        WiberBuilder wiber = builder.AddWiber().UseJson(new System.Text.Json.JsonSerializerOptions());
        builder.Services.AddWiberConsumer<Place>("places", "g", (_, _, _) => Task.CompletedTask);
        wiber.AddTopic<Place>("others");
        using ServiceProvider services = builder.Services.BuildServiceProvider();
        Assert.Equal("others", services.GetRequiredService<ITopic<Place>>().Name);
        Assert.Single(services.GetServices<IHostedService>().OfType<ConsumerService>());
    }

    [Fact]
    public void Two_topics_for_one_type_are_refused()
    {
        WiberBuilder wiber = Build().AddWiber().AddTopic<Order>("orders").AddTopic<Order>("orders");
        Assert.Throws<InvalidOperationException>(() => wiber.AddTopic<Order>("others"));
    }

    [Fact]
    public void A_consumer_of_a_type_that_cannot_be_read_fails_at_the_start()
    {
        HostApplicationBuilder builder = Build(("ConnectionStrings:wiber", "http://localhost:9101"));
        builder.AddWiber().UseJson(TestJson.Default);
        builder.Services.AddWiberConsumer<Version>("versions", "g", (_, _, _) => Task.CompletedTask);
        using ServiceProvider services = builder.Services.BuildServiceProvider();
        InvalidOperationException error = Assert.Throws<InvalidOperationException>(() => services.GetServices<IHostedService>().ToList());
        Assert.Contains("[JsonSerializable(typeof(Version))]", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void What_cannot_be_consumed_so_is_refused_where_it_is_said()
    {
        HostApplicationBuilder builder = Build();
        Assert.Throws<InvalidOperationException>(
            () => builder.Services.AddWiberConsumer<Order>("orders", "g", (_, _, _) => Task.CompletedTask));
        builder.AddWiber();
        Assert.Throws<InvalidOperationException>(() => builder.AddWiber());
        Assert.Throws<ArgumentException>(
            () => builder.Services.AddWiberConsumer<Order>("orders", "g", (_, _, _) => Task.CompletedTask, new() { Parallel = 0 }));
        Assert.Throws<ArgumentException>(
            () => builder.Services.AddWiberConsumer<Order>("orders", "g", (_, _, _) => Task.CompletedTask, new() { Attempts = 2_000 }));
    }

    /// <summary>Who tests a program stops its host, and the framework does so too.</summary>
    [Fact]
    public async Task A_consumer_is_stopped_as_often_as_somebody_asks()
    {
        HostApplicationBuilder builder = Build(("ConnectionStrings:wiber", $"http://127.0.0.1:{FreePorts.Pick(1)[0]}"));
        builder.AddWiber().UseJson(TestJson.Default);
        builder.Services.AddWiberConsumer<Order>("orders", "g", (_, _, _) => Task.CompletedTask);
        using IHost host = builder.Build();
        await host.StartAsync();
        IHostedService consumer = host.Services.GetServices<IHostedService>().OfType<ConsumerService>().Single();

        await Task.WhenAll(consumer.StopAsync(CancellationToken.None), host.StopAsync(), consumer.StopAsync(CancellationToken.None));
        host.Dispose();
        await consumer.StopAsync(CancellationToken.None);
    }

    private static HostApplicationBuilder Build(params (string Key, string? Value)[] configuration)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        foreach ((string key, string? value) in configuration)
        {
            builder.Configuration[key] = value;
        }

        return builder;
    }

    private sealed record Order(string Id);

    private sealed record Invoice(string Id);

    private readonly record struct Place(int Row);

    [JsonSerializable(typeof(Order))]
    [JsonSerializable(typeof(Invoice))]
    private sealed partial class TestJson : JsonSerializerContext;
}
