using System.Text;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Kafka.Sasl;

/// <summary>
/// The SASL login of one connection. The password is an API token. PLAIN ignores the user name; for SCRAM it is the token's name.
/// </summary>
/// <param name="tokens">
/// Null if tokens are off. Then PLAIN accepts any password, and SCRAM has no keys to prove the server with.
/// </param>
/// <param name="access">Receives the token.</param>
/// <param name="audit">Logs invalid messages.</param>
internal sealed class SaslLogin(Authenticator? tokens, SessionAccess access, AuditLog audit)
{
    private const string Plain = "PLAIN";
    private const int MessageBytesMax = 4 * 1024;

    /// <summary>Slows down guessing, as in Kafka.</summary>
    private static readonly TimeSpan RejectionDelay = TimeSpan.FromMilliseconds(100);

    private ScramMechanism? _scram;
    private ScramExchange? _exchange;

    /// <summary>Whether the next frame is a SASL message without a request header, as after SaslHandshake v0.</summary>
    public bool ExpectsBareMessage { get; private set; }

    /// <summary>Whether the ApiVersions request before the login named librdkafka or one of Confluent's bindings.</summary>
    public bool IsLibrdkafka { get; set; }

    public static void AddTo(KafkaRouter router)
    {
        router.Add<SaslHandshakeRequest, SaslHandshakeResponse>(
            (0, 1), ClientAction.Handshake, (request, call) => new(call.Login!.Begin(request, call)));
        router.Add<SaslAuthenticateRequest, SaslAuthenticateResponse>(
            (0, 2), ClientAction.Handshake, (request, call) => call.Login!.AuthenticateAsync(request.AuthBytes, call.Ended));
    }

    /// <summary>Processes one message of the mechanism.</summary>
    /// <exception cref="ProblemException">
    /// The node cannot verify tokens now. The connection must be closed, because clients never retry a failed login.
    /// </exception>
    public async ValueTask<SaslAuthenticateResponse> AuthenticateAsync(ReadOnlyMemory<byte> message, CancellationToken ended)
    {
        string failure;
        try
        {
            string text = message.Length <= MessageBytesMax
                ? Encoding.UTF8.GetString(message.Span)
                : throw new FormatException($"a SASL message has at most {MessageBytesMax} bytes");
            string response = _scram is { } mechanism ? await StepAsync(mechanism, text, ended) : await LogInAsync(text, ended);
            ExpectsBareMessage &= _exchange is not null;
            return new SaslAuthenticateResponse { AuthBytes = Encoding.UTF8.GetBytes(response) };
        }
        catch (FormatException error)
        {
            audit.RejectedLogin(access.Origin, error.Message);
            failure = error.Message;
        }
        catch (ProblemException error) when (error.Problem.Code == WiberErrorCodes.Unauthorized)
        {
            failure = _scram is null
                ? error.Problem.Detail
                : "invalid user name or password: use the name of a valid API token as user name, and the token as password. "
                    + "Tokens from releases without SCRAM work only with PLAIN";
        }

        await Task.Delay(RejectionDelay, ended);
        return new SaslAuthenticateResponse { ErrorCode = (short)KafkaError.SaslAuthenticationFailed, ErrorMessage = failure };
    }

    private SaslHandshakeResponse Begin(SaslHandshakeRequest request, KafkaCall call)
    {
        ScramMechanism[] offered = tokens is null ? [] : Enum.GetValues<ScramMechanism>();
        _scram =
            Array.FindAll(offered, each => ScramCredential.NameOf(each) == request.Mechanism) is [var chosen] ? chosen : null;
        _exchange = null;
        bool isSupported = _scram is not null || request.Mechanism == Plain;
        ExpectsBareMessage = isSupported && call.Version == 0;
        return new SaslHandshakeResponse
        {
            ErrorCode = (short)(isSupported ? KafkaError.None : KafkaError.UnsupportedSaslMechanism),
            Mechanisms = [Plain, .. offered.Select(ScramCredential.NameOf)],
        };
    }

    private async ValueTask<string> LogInAsync(string message, CancellationToken ended)
    {
        // authorization id NUL user NUL password
        await access.LogInAsync(message.Split('\0') is [_, _, var password] ? password : null, ended);
        return "";
    }

    private async ValueTask<string> StepAsync(ScramMechanism mechanism, string message, CancellationToken ended)
    {
        if (_exchange is not { } exchange)
        {
            await tokens!.WaitAsync(ended);
            tokens.Refresh();
            _exchange = new ScramExchange(mechanism, message, tokens.Store.Entries);
            return _exchange.ServerFirst;
        }

        _exchange = null;
        (string token, string serverFinal) = exchange.Finish(message);
        await access.LogInAsync(token, ended);
        return serverFinal;
    }
}
