using System.Globalization;
using System.Text.Json;
using Wiber.Protocol.Api;
using Wiber.Protocol.Text;

namespace Wiber.UnitTests.Client;

/// <summary>Goal: a time is read as RFC 3339 writes it, by whichever way it comes in.</summary>
public sealed class InstantTests
{
    [Theory]
    [InlineData("1985-04-12T23:20:50.52Z", "1985-04-12T23:20:50.5200000Z")]
    [InlineData("1996-12-19T16:39:57-08:00", "1996-12-20T00:39:57.0000000Z")]
    [InlineData("1937-01-01T12:00:27.87+00:20", "1937-01-01T11:40:27.8700000Z")]
    [InlineData("2026-01-31T12:00:00.123456789Z", "2026-01-31T12:00:00.1234567Z")]
    [InlineData("2026-01-31T12:00:00.5Z", "2026-01-31T12:00:00.5000000Z")]
    [InlineData("2026-01-31t12:00:00z", "2026-01-31T12:00:00.0000000Z")]
    [InlineData("2026-01-31 12:00:00+05:30", "2026-01-31T06:30:00.0000000Z")]
    [InlineData("2026-01-31T12:00:00-00:00", "2026-01-31T12:00:00.0000000Z")]
    [InlineData("2026-01-31T12:00:00+0530", "2026-01-31T06:30:00.0000000Z")]
    [InlineData("2026-01-31T12:00:00.123456Z", "2026-01-31T12:00:00.1234560Z")]
    [InlineData("2024-02-29T00:00:00Z", "2024-02-29T00:00:00.0000000Z")]
    [InlineData("0001-01-01T00:00:00Z", "0001-01-01T00:00:00.0000000Z")]
    [InlineData("9999-12-31T23:59:59.9999999Z", "9999-12-31T23:59:59.9999999Z")]
    public void What_rfc_3339_writes_is_read(string text, string utc)
    {
        Assert.True(InstantText.TryParse(text, out DateTimeOffset time));
        Assert.Equal(TimeSpan.Zero, time.Offset);
        Assert.Equal(utc, time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
        Assert.Equal(time, JsonSerializer.Deserialize($"{{\"topic\":\"t\",\"time\":\"{text}\"}}", WiberJsonContext.Default.GroupReset)!.Time);
    }

    [Theory]
    [InlineData("")]
    [InlineData("2026-01-31")]
    [InlineData("2026-01-31T12:00Z")]
    [InlineData("2026-01-31T12:00:00")]
    [InlineData("2026-01-31T12:00:00+05")]
    [InlineData("2026-01-31T12:00:00+24:00")]
    [InlineData("2026-01-31T12:00:00+05:60")]
    [InlineData("2026-01-31T12:00:00+05:30Z")]
    [InlineData("2026-01-31T12:00:00,5Z")]
    [InlineData("2026-01-31T12:00:00 Z")]
    [InlineData("2026-01-31_12:00:00Z")]
    [InlineData("2026-01-31T24:00:01Z")]
    [InlineData("2026-01-31T12:60:00Z")]
    [InlineData("2026-01-31T12:00:60Z")]
    [InlineData("2016-12-31T23:59:60Z")]
    [InlineData("2026-01-31T12:00:00.1234567")]
    [InlineData("2026-01-31T23:59:61Z")]
    [InlineData("2026-02-29T12:00:00Z")]
    [InlineData("2026-13-01T12:00:00Z")]
    [InlineData("0000-01-01T00:00:00Z")]
    [InlineData("0001-01-01T00:00:00+00:01")]
    [InlineData("9999-12-31T23:59:59-00:01")]
    [InlineData("9999-12-31T23:59:60Z")]
    [InlineData("2026-01-31T12:00:0\0Z")]
    [InlineData("２026-01-31T12:00:00Z")]
    [InlineData("+026-01-31T12:00:00Z")]
    public void Anything_else_is_none(string text)
    {
        Assert.False(InstantText.TryParse(text, out _));
        string json = JsonSerializer.Serialize(new Dictionary<string, string> { ["topic"] = "t", ["time"] = text });
        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize(json, WiberJsonContext.Default.GroupReset));
    }

    [Theory]
    [InlineData("2026-01-31", "2026-01-31T00:00:00.0000000Z")]
    [InlineData("2026-01-31 12:00", "2026-01-31T12:00:00.0000000Z")]
    [InlineData("2026-01-31T12:00:00", "2026-01-31T12:00:00.0000000Z")]
    [InlineData("2026-01-31T12:00Z", "2026-01-31T12:00:00.0000000Z")]
    [InlineData("2026-01-31t12:00:00.123456789z", "2026-01-31T12:00:00.1234567Z")]
    [InlineData("2026-01-31T12:00+05:30", "2026-01-31T06:30:00.0000000Z")]
    [InlineData("2026-01-31 12:00:00 +0530", "2026-01-31T06:30:00.0000000Z")]
    public void People_may_be_shorter(string text, string utc)
    {
        Assert.True(InstantText.TryParseTyped(text, DateTimeStyles.AssumeUniversal, out DateTimeOffset time));
        Assert.Equal(utc, time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
    }

    [Fact]
    public void A_time_without_a_date_or_an_offset_is_local()
    {
        Assert.True(InstantText.TryParseTyped("9:30", DateTimeStyles.AssumeLocal, out DateTimeOffset time));
        Assert.Equal(new TimeSpan(9, 30, 0), time.LocalDateTime.TimeOfDay);
        Assert.InRange(time, DateTimeOffset.Now.AddDays(-1), DateTimeOffset.Now.AddDays(1));
        Assert.True(InstantText.IsPastTimeOfDay("0:00"));
        Assert.False(InstantText.IsPastTimeOfDay("2020-01-01 0:00"));
    }

    [Theory]
    [InlineData("2026-01-31T12:00:00.5+05")]
    [InlineData("2026-01-31 12:00:00-530")]
    [InlineData("2026-01-31T12:00:60Z")]
    [InlineData("2026-01-31T24:00:01Z")]
    [InlineData("yesterday")]
    [InlineData("03/04/2027")]
    [InlineData("5 March")]
    [InlineData("3.5")]
    [InlineData("04.03.2027")]
    [InlineData("4. 3. 2027 12:00")]
    public void What_is_wrong_by_the_rfc_is_wrong_for_people_too(string text) =>
        Assert.False(InstantText.TryParseTyped(text, DateTimeStyles.AssumeUniversal, out _));
}
