using System.Text.Json.Serialization;
using Wiber.Client.Api;
using Wiber.Client.Hosting;
using Wiber.Samples.Shop;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
builder.Services.ConfigureHttpJsonOptions(http => http.SerializerOptions.TypeInfoResolverChain.Insert(0, ShopJson.Default));
builder.Services.AddSingleton<Billing>();
builder.AddWiber("wiber").UseJson(ShopJson.Default);
builder.Services.AddWiberConsumer<Order>(
    "orders",
    group: "billing",
    (order, context, stop) => context.Get<Billing>().ChargeAsync(order, stop),
    new() { Parallel = 4, Attempts = 5 });

WebApplication app = builder.Build();
app.MapPost("/orders", (Order order, ITopic<Order> orders) => orders.PublishAsync(order, id: $"order-{order.Id}"));
app.MapHealthChecks("/health");
app.Run();

namespace Wiber.Samples.Shop
{
    /// <summary>A customer's order.</summary>
    internal sealed record Order(string Id, decimal Amount);

    [JsonSerializable(typeof(Order))]
    [JsonSerializable(typeof(PublishAnswer))]
    [JsonSourceGenerationOptions(System.Text.Json.JsonSerializerDefaults.Web)]
    internal sealed partial class ShopJson : JsonSerializerContext;
}
