using System.Net;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Wiber.Client.Transport;

/// <summary>Turns a response, or the lack of one, into the outcome of an attempt.</summary>
internal static class NodeResponse
{
    /// <summary>The largest answer that is read.</summary>
    private const int AnswerBytesMax = 64 << 20;

    /// <summary>
    /// What kept a request from its node, as the innermost error says it; the outermost often says that there was an error.
    /// </summary>
    public static WiberApiException Unreachable(Uri node, Exception error)
    {
        // SslStream wraps the AuthenticationException of a validation callback in another one.
        Exception cause = error;
        while (cause.InnerException is { } inner && (cause is not AuthenticationException || inner is AuthenticationException))
        {
            cause = inner;
        }

        // An application logs inner exceptions too.
        Exception? kept = ForwardProxy.IsRejection(cause) ? null : error;
        return cause is WiberApiException known ? known
            : cause is HttpRequestException
            {
                HttpRequestError: HttpRequestError.ProxyTunnelError,
                StatusCode: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.ProxyAuthenticationRequired,
            } denial ? new WiberApiException(
                WiberErrorCodes.Forbidden,
                null,
                $"the forward proxy denied the connection to {node.Authority} with HTTP status {(int?)denial.StatusCode}; "
                    + "check the proxy's user and password, and that it allows this port",
                kept)
            : cause is AuthenticationException ? new WiberApiException(
                WiberErrorCodes.Untrusted, null, $"the certificate of {node.Authority} is not trusted: {cause.Message}", error)
            : new WiberApiException(
                WiberErrorCodes.Unreachable, null, $"{node.Authority} cannot be reached: {ForwardProxy.Describe(cause)}", kept);
    }

    public static string CodeOf(int status) => (HttpStatusCode)status switch
    {
        HttpStatusCode.Unauthorized => WiberErrorCodes.Unauthorized,
        HttpStatusCode.Forbidden => WiberErrorCodes.Forbidden,
        _ => $"http_{status}",
    };

    public static async Task<byte[]> ReadBodyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        Stream stream = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        long announced = response.Content.Headers.ContentLength ?? 0;
        byte[] buffer = GC.AllocateUninitializedArray<byte>((int)Math.Min(announced > 0 ? announced : 4096, AnswerBytesMax + 1));
        int length = 0;
        while (true)
        {
            length += await stream.ReadAtLeastAsync(
                buffer.AsMemory(length), buffer.Length - length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
            if (length < buffer.Length || length == announced)
            {
                Array.Resize(ref buffer, length);
                return buffer;
            }

            if (length > AnswerBytesMax)
            {
                throw new WiberApiException(
                    WiberErrorCodes.InvalidAnswer, (int)response.StatusCode,
                        $"the response exceeds the limit of {AnswerBytesMax} bytes; request less data");
            }

            Array.Resize(ref buffer, Math.Min(buffer.Length * 2, AnswerBytesMax + 1));
        }
    }

    /// <summary>What an answer means.</summary>
    /// <param name="response">The answer.</param>
    /// <param name="body">Its body.</param>
    /// <param name="node">Who answered.</param>
    /// <param name="speaker">What errors call it; null for its address.</param>
    public static Attempt Judge(HttpResponseMessage response, byte[] body, Uri node, string? speaker = null)
    {
        if (response.IsSuccessStatusCode)
        {
            return new Attempt(AttemptOutcome.Answered) { Answer = body, Headers = response.Headers };
        }

        int status = (int)response.StatusCode;
        ProblemDocument problem = ReadProblem(body);
        if (problem.Code == WiberErrorCodes.IdConflict && JsonNode.Parse(body)?["results"] is JsonArray results)
        {
            return new Attempt(AttemptOutcome.Answered) { Answer = Encoding.UTF8.GetBytes(results.ToJsonString()), IdConflict = body };
        }

        if (LeaderOf(response, problem, node) is { } leader)
        {
            return new Attempt(AttemptOutcome.Redirected) { Leader = leader };
        }

        string detail = problem.Detail ?? problem.Title ?? $"status {status}";
        return new Attempt(OutcomeOf(response.StatusCode, problem.Code))
        {
            Error = new WiberApiException(problem.Code ?? CodeOf(status), status, $"{speaker ?? node.Authority}: {detail}"),
            RetryAfter = problem.Code is WiberErrorCodes.NoLeader or WiberErrorCodes.ArchiveUnavailable
                ? TimeSpan.Zero
                : response.Headers.RetryAfter?.Delta ?? TimeSpan.Zero,
        };
    }

    private static AttemptOutcome OutcomeOf(HttpStatusCode status, string? code) => status switch
    {
        _ when code == WiberErrorCodes.OutcomeUnknown => AttemptOutcome.Unknown,
        _ when code is WiberErrorCodes.NotLeader or WiberErrorCodes.NoLeader or WiberErrorCodes.ChangeInProgress
            or WiberErrorCodes.OtherCluster => AttemptOutcome.NotDone,
        HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests => AttemptOutcome.NotDone,
        < HttpStatusCode.InternalServerError => AttemptOutcome.Refused,
        _ when code == WiberErrorCodes.DiskFull => AttemptOutcome.Refused,
        _ => AttemptOutcome.Unknown,
    };

    private static Uri? LeaderOf(HttpResponseMessage response, ProblemDocument problem, Uri node)
    {
        bool isRedirect = response.StatusCode is HttpStatusCode.TemporaryRedirect or HttpStatusCode.PermanentRedirect;
        if (!isRedirect && problem.Code != WiberErrorCodes.NotLeader)
        {
            return null;
        }

        Uri? target = problem.LeaderUrl ?? response.Headers.Location;
        return target is not null && Uri.TryCreate(node, target, out Uri? absolute)
            && (absolute.Scheme == Uri.UriSchemeHttps
                // What went encrypted so far, the token too, does not go on in the clear because somebody says so.
                || (absolute.Scheme == Uri.UriSchemeHttp && node.Scheme == Uri.UriSchemeHttp))
                ? new Uri(absolute.GetLeftPart(UriPartial.Authority))
                : null;
    }

    private static ProblemDocument ReadProblem(byte[] body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, WiberJsonContext.Default.ProblemDocument) ?? new ProblemDocument();
        }
        catch (JsonException)
        {
            // Not from a node but from something in between; its status says enough.
            return new ProblemDocument();
        }
    }
}
