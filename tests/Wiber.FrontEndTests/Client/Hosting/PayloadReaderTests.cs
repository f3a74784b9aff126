using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Hosting;

namespace Wiber.FrontEndTests.Client.Hosting;

/// <summary>Each payload is read by reflection, and with a source-generated context.</summary>
public sealed partial class PayloadReaderTests
{
    [Theory]
    [InlineData("""{"cents":5}""", null)]
    [InlineData("""{"cents":5,"copies":2,"added":true}""", null)]
    [InlineData("""{"euros":19.99,"copies":2}""", "'cents'")]
    [InlineData("{}", "'cents'")]
    [InlineData("""{"cents":5,"copys":2,"Copies_":2}""", "instead of \"copies\"")]
    [InlineData("""{"cents":5,"Cents":900}""", "Duplicate")]
    public void A_parameter_without_a_default_needs_exactly_one_value(string payload, string? error)
    {
        Expect<Payment>(payload, error);
        Expect<PaymentValue>(payload, error);
    }

    [Theory]
    [InlineData("""[{"cents":5}]""", null)]
    [InlineData("""[{"cents":5},{"euros":5}]""", "'cents'")]
    public void The_items_of_a_list_are_checked(string payload, string? error) => Expect<Payment[]>(payload, error);

    [Theory]
    [InlineData("""{"t":7}""", null)]
    [InlineData("{}", null)]
    [InlineData("""{"customer":"ana"}""", "none of the properties")]
    [InlineData("""{"t":7,"T":900}""", "Duplicate")]
    public void A_class_without_parameters_rejects_an_unrelated_object(string payload, string? error) => Expect<Reading>(payload, error);

    [Theory]
    [InlineData("""{"id":7}""", null)]
    [InlineData("""{"note":"tea"}""", "'id'")]
    public void A_parameter_that_the_type_does_not_write_may_be_missing(string payload, string? error) => Expect<Sparse>(payload, error);

    [Fact]
    public void Options_that_omit_nulls_read_what_they_write()
    {
        var options = new JsonSerializerOptions(Json.Default.Options) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

        Assert.Equal(new("ana", null), Read<Letter>("""{"to":"ana"}""", options));
        Assert.Throws<MessageFailedException>(() => Read<Letter>("""{"note":"tea"}""", options));
        Expect<Letter>("""{"to":"ana"}""", "'note'");
    }

    [Fact]
    public void Names_that_differ_in_case_both_arrive_in_a_type_that_can_hold_both()
    {
        const string Payload = """{"t":7,"T":900}""";

        Assert.Equal(new() { ["t"] = 7, ["T"] = 900 }, Read<Dictionary<string, int>>(Payload, JsonSerializerOptions.Web));
        Assert.Equal(Payload, Read<JsonElement>(Payload, JsonSerializerOptions.Web).GetRawText());
        Assert.Throws<ArgumentException>(() => Read<JsonObject>(Payload, JsonSerializerOptions.Web));
    }

    private static void Expect<T>(string payload, string? error) =>
        Assert.All([JsonSerializerOptions.Web, Json.Default.Options], options =>
        {
            Exception? thrown = Record.Exception(() => Read<T>(payload, options));

            Assert.Equal(error is null ? null : typeof(MessageFailedException), thrown?.GetType());
            Assert.Contains(error ?? "", thrown?.Message ?? "", StringComparison.Ordinal);
        });

    private static T Read<T>(string payload, JsonSerializerOptions options) =>
        new PayloadReader<T>((JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)), receivesNull: false).Read(new Message
        {
            Topic = "t",
            Partition = 0,
            Offset = 0,
            ContentType = "application/json",
            Payload = JsonElement.Parse(payload),
        });

    internal sealed record Payment(long Cents, int Copies = 1);

    internal readonly record struct PaymentValue(long Cents, int Copies = 1);

    internal sealed record Letter(string To, string? Note);

    internal sealed record Sparse(
        int Id,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Note,
        [property: JsonIgnore] string? Cache);

    internal sealed class Reading
    {
        public int T { get; init; }
    }

    [JsonSerializable(typeof(Payment[]))]
    [JsonSerializable(typeof(PaymentValue))]
    [JsonSerializable(typeof(Letter))]
    [JsonSerializable(typeof(Sparse))]
    [JsonSerializable(typeof(Reading))]
    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    private sealed partial class Json : JsonSerializerContext;
}
