using System.Globalization;
using System.Text;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api;

/// <summary>Reads path and query values and names the bad one.</summary>
internal static class Query
{
    /// <summary>The topic in the path, which admission has validated.</summary>
    public static string Topic(HttpContext context) => (string)context.Request.RouteValues["topic"]!;

    /// <summary>The offset in the path.</summary>
    /// <exception cref="ProblemException">It is no offset.</exception>
    public static long Offset(HttpContext context)
    {
        string text = context.Request.RouteValues["offset"] as string ?? "";
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
            ? offset
            : throw new ProblemException(Problem.InvalidArgument($"the offset must be a non-negative integer, not \"{text}\""));
    }

    /// <summary>Refuses parameters that the path does not know: a misspelt one must not be ignored.</summary>
    public static void AllowOnly(HttpRequest request, params ReadOnlySpan<string> known)
    {
        foreach (string name in request.Query.Keys)
        {
            if (!known.Contains(name))
            {
                string here = known.IsEmpty ? "this path "
                    + "accepts no query parameters" : $"supported parameters: {string.Join(", ", known.ToArray())}";
                throw new ProblemException(Problem.InvalidArgument($"unknown query parameter \"{name}\"; {here}"));
            }
        }
    }

    /// <summary>The partition, or nothing if none is given.</summary>
    public static int? Partition(HttpRequest request) => (int?)Number(request, "partition", 0, int.MaxValue);

    /// <summary>A text that is not empty, or nothing if it is not given.</summary>
    public static string? Text(HttpRequest request, string name)
    {
        if (!request.Query.TryGetValue(name, out Microsoft.Extensions.Primitives.StringValues texts))
        {
            return null;
        }

        return texts is [{ Length: > 0 } text]
            ? text
            : throw new ProblemException(Problem.InvalidArgument(
                texts.Count > 1 ? $"query parameter {name} is specified {texts.Count} times; "
                    + "specify it once" : $"query parameter {name} is empty; "
                    + "specify a value or omit it"));
    }

    /// <summary>A text in UTF-8, of so many bytes at most.</summary>
    public static byte[]? Utf8(HttpRequest request, string name, int bytesMax) =>
        Text(request, name) is { } text ? Utf8(text, name, bytesMax) : null;

    /// <summary>
    /// Bytes in base64. The plus sign, which stands for a space in a query, may be given as it is, and as in base64url.
    /// </summary>
    public static byte[]? Base64(HttpRequest request, string name)
    {
        if (Text(request, name) is not { } text)
        {
            return null;
        }

        string plain = text.Replace(' ', '+').Replace('-', '+').Replace('_', '/');
        byte[] bytes = new byte[plain.Length];
        return Convert.TryFromBase64String(plain, bytes, out int count)
            ? bytes[..count]
            : throw new ProblemException(Problem.InvalidArgument($"{name} is not valid base64"));
    }

    /// <summary>A time as microseconds since 1970, or nothing if it is not given.</summary>
    public static long? Time(HttpRequest request, string name)
    {
        if (Text(request, name) is not { } text)
        {
            return null;
        }

        return JsonText.TryParseTime(text, out long timestampUs)
            ? timestampUs
            : throw new ProblemException(
                Problem.InvalidArgument($"{name} must be an RFC 3339 time such as 2026-01-31T12:00:00Z, not \"{text}\""));
    }

    /// <summary>A text in UTF-8, of so many bytes at most.</summary>
    public static byte[] Utf8(string text, string name, int bytesMax)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        return bytes.Length <= bytesMax
            ? bytes
            : throw new ProblemException(Problem.InvalidArgument(
                $"{name} is {bytes.Length} bytes long in UTF-8, which exceeds the limit of {bytesMax} bytes"));
    }

    /// <summary>A whole number between two bounds, or nothing if it is not given.</summary>
    public static long? Number(HttpRequest request, string name, long min, long max)
    {
        if (!request.Query.TryGetValue(name, out Microsoft.Extensions.Primitives.StringValues text))
        {
            return null;
        }

        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            && value >= min
            && value <= max
                ? value
                : throw new ProblemException(
                    Problem.InvalidArgument($"{name} must be an integer from {min} to {max}, not \"{text}\""));
    }

    /// <summary>A number of milliseconds or a duration such as 1m30s, or null if it is not given.</summary>
    public static long? Milliseconds(HttpRequest request, string name, long max)
    {
        if (request.Query[name] is not [{ } text] || !Quantity.TryParseTime(text, out long ms))
        {
            return Number(request, name, 0, max);
        }

        return ms <= max
            ? ms
            : throw new ProblemException(Problem.InvalidArgument($"{name} must be at most {Quantity.Time(max)}, not \"{text}\""));
    }

    /// <summary>One of a few words, or the first of them if it is not given.</summary>
    public static string Choice(HttpRequest request, string name, params ReadOnlySpan<string> choices)
    {
        string? text = request.Query[name];
        if (text is null)
        {
            return choices[0];
        }

        return choices.Contains(text)
            ? text
            : throw new ProblemException(
                Problem.InvalidArgument($"{name} must be one of {string.Join(", ", choices.ToArray())}, not \"{text}\""));
    }

    /// <summary>An unsigned number in a header, or nothing if it is not given.</summary>
    public static ulong? Header(HttpRequest request, string name)
    {
        if (!request.Headers.TryGetValue(name, out Microsoft.Extensions.Primitives.StringValues text))
        {
            return null;
        }

        return ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value)
            ? value
            : throw new ProblemException(
                Problem.InvalidArgument($"header {name} must be an unsigned 64-bit integer, not \"{text}\""));
    }
}
