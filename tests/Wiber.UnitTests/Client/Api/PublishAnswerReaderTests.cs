using System.Text;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Protocol.Api;

namespace Wiber.UnitTests.Client.Api;

/// <summary>Goal: the results of a publish are read as the serializer reads them. Method: both read the same responses.</summary>
public sealed class PublishAnswerReaderTests
{
    private static readonly string[] Results =
    [
        """{"topic":"a","partition":1,"offset":7,"id":"x\"é","duplicate":true,"timestamp":"2026-01-31T12:00:00.000001Z"}""",
        """{"topic":"a","partition":1,"offset":8,"id":"y","duplicate":false,"timestamp":"2026-01-31T12:00:00.000001Z"}""",
        """{"topic":"b","partition":0,"timestamp":"2026-01-31T12:00:01Z","deliverAt":"2027-01-01T00:00:00Z"}""",
        """{"later":{"offset":[1]},"topic":"a","partition":2,"offset":null,"id":null,"timestamp":null}""",
    ];

    [Fact]
    public void An_array_and_lines_are_read_like_the_serializer_reads_them()
    {
        string array = $"[{string.Join(",\n", Results)}]";
        PublishAnswer[] expected = JsonSerializer.Deserialize(array, WiberJsonContext.Default.PublishAnswerArray)!;

        Assert.Equal(expected, Read(array));
        Assert.Equal(expected, Read($"{string.Join("\r\n", Results)}\n"));
    }

    [Theory]
    [InlineData("[null]")]
    [InlineData("[[]]")]
    [InlineData("[] 1")]
    [InlineData("<html>")]
    [InlineData("""{"topic":"a"}""")]
    [InlineData("""{"partition":0}""")]
    [InlineData("""{"topic":1,"partition":0}""")]
    [InlineData("""{"topic":"a","partition":0.5}""")]
    [InlineData("""{"topic":"a","partition":0,"timestamp":"soon"}""")]
    [InlineData("""[{"topic":"a","partition":0}""")]
    public void Another_response_is_rejected(string body) => Assert.ThrowsAny<JsonException>(() => Read(body));

    private static List<PublishAnswer> Read(string body) => PublishAnswerReader.Read(Encoding.UTF8.GetBytes(body));
}
