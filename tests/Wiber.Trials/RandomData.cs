using Wiber.Client.Api;

namespace Wiber.Trials;

/// <summary>Creates payloads that LZ4 cannot compress, so that compression cannot hide dead data.</summary>
internal static class RandomData
{
    /// <summary>Creates 100 messages of 10,000 bytes.</summary>
    public static OutgoingMessage[] CreateMegabyte() => [.. Enumerable.Range(0, 100).Select(_ => OutgoingMessage.Text(CreateText(10_000)))];

    public static string CreateText(int length)
    {
        byte[] bytes = new byte[length * 3 / 4];
        Random.Shared.NextBytes(bytes);
        return Convert.ToBase64String(bytes);
    }
}
