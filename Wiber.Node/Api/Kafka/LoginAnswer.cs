using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Lets clients log in with SASL PLAIN: the password is one of the cluster's API tokens, and the user's name is not looked at. What a
/// client may do then is what the token's role allows.
/// </summary>
internal static class LoginAnswer
{
    private const string Mechanism = "PLAIN";

    /// <summary>Keeps a client from guessing fast, as Kafka does.</summary>
    private static readonly TimeSpan RefusalDelay = TimeSpan.FromMilliseconds(100);

    public static void AddTo(KafkaRouter router)
    {
        // The lowest version is followed by tokens without headers, which no client sends that knows the next one. But some of those only
        // log in where they are told of both.
        router.Add<SaslHandshakeRequest, SaslHandshakeResponse>(SaslHandshakeRequest.ApiKey, (0, 1), ClientAction.Handshake, Begin);
        router.Add<SaslAuthenticateRequest, SaslAuthenticateResponse>(
            SaslAuthenticateRequest.ApiKey, (0, 2), ClientAction.Handshake, LogInAsync);
    }

    private static ValueTask<SaslHandshakeResponse> Begin(SaslHandshakeRequest request, KafkaCall call) => new(new SaslHandshakeResponse
    {
        ErrorCode = (short)(call.Version == 0 ? KafkaError.UnsupportedVersion
            : request.Mechanism == Mechanism ? KafkaError.None
            : KafkaError.UnsupportedSaslMechanism),
        Mechanisms = [Mechanism],
    });

    private static async ValueTask<SaslAuthenticateResponse> LogInAsync(SaslAuthenticateRequest request, KafkaCall call)
    {
        // authorization id NUL user NUL password
        string[] parts = Encoding.UTF8.GetString(request.AuthBytes.Span).Split('\0');
        try
        {
            call.Access.Show(parts.Length == 3 ? parts[2] : null);
            return new SaslAuthenticateResponse();
        }
        catch (ProblemException exception)
        {
            await Task.Delay(RefusalDelay, call.Ended);
            return new SaslAuthenticateResponse
            {
                ErrorCode = (short)KafkaError.SaslAuthenticationFailed, ErrorMessage = exception.Problem.Detail,
            };
        }
    }
}
