using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Tokens;
using Wiber.Platform.Security;
using static Wiber.Node.Api.Kafka.Protocol.AlterUserScramCredentialsRequest;
using static Wiber.Node.Api.Kafka.Protocol.AlterUserScramCredentialsResponse;
using static Wiber.Node.Api.Kafka.Protocol.DescribeUserScramCredentialsResponse;

namespace Wiber.Node.Api.Kafka.Sasl;

/// <summary>DescribeUserScramCredentials and AlterUserScramCredentials. A user is a token; a new one has no rights.</summary>
internal sealed class ScramCredentialsHandler(TokenChanges tokens, bool hasTokens)
{
    /// <summary>Each user costs a round of replication.</summary>
    private const int UsersMax = 1_000;

    public void AddTo(KafkaRouter router)
    {
        router.Add<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>(
            (0, 0), ClientAction.ManageCluster, DescribeAsync);
        router.Add<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>((0, 0), ClientAction.ManageCluster, AlterAsync);
    }

    private static DescribeUserScramCredentialsResult Describe(string user, int count, ILookup<string, ScramCredential> credentials, KafkaCall call)
    {
        call.Memory.ReserveResponse(1, user.Length);
        (KafkaError error, string? message) = count > 1 ? (KafkaError.DuplicateResource, "the request specifies the user twice")
            : !credentials[user].Any() ? (KafkaError.ResourceNotFound, "the user has no SCRAM credential")
            : (KafkaError.None, null);
        return new DescribeUserScramCredentialsResult
        {
            User = user,
            ErrorCode = (short)error,
            ErrorMessage = message,
            CredentialInfos =
            [
                .. (count > 1 ? [] : credentials[user]).DistinctBy(each => each.Mechanism).Select(
                    each => new DescribeUserScramCredentialsResponse.CredentialInfo
                    {
                        Mechanism = (sbyte)each.Mechanism, Iterations = each.Iterations,
                    }),
            ],
        };
    }

    private static ScramMechanism MechanismOf(sbyte number) => Enum.IsDefined((ScramMechanism)number)
        ? (ScramMechanism)number
        : throw new KafkaException(KafkaError.UnsupportedSaslMechanism, $"unknown SCRAM mechanism {number}");

    private static ScramCredential CredentialOf(ScramCredentialUpsertion upsertion)
    {
        try
        {
            return ScramCredential.FromSaltedPassword(
                MechanismOf(upsertion.Mechanism), upsertion.Iterations, upsertion.Salt.Span, upsertion.SaltedPassword.Span);
        }
        catch (FormatException error)
        {
            throw new KafkaException(KafkaError.UnacceptableCredential, error.Message);
        }
    }

    private static KafkaException Translate(Problem problem) => new(
        problem.Code switch
        {
            WiberErrorCodes.TokensDisabled => KafkaError.SecurityDisabled,
            WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden => KafkaError.ClusterAuthorizationFailed,
            _ when problem.Status >= StatusCodes.Status500InternalServerError => KafkaError.RequestTimedOut,
            _ => KafkaError.PolicyViolation,
        },
        problem.Detail);

    private async ValueTask<DescribeUserScramCredentialsResponse> DescribeAsync(
        DescribeUserScramCredentialsRequest request, KafkaCall call)
    {
        try
        {
            call.Require(null);

            // Kafka without authentication has no users either, and librdkafka crashes on a top-level error.
            ILookup<string, ScramCredential> credentials = (hasTokens ? await tokens.ReadAsync(call.Ended) : [])
                .SelectMany(token => token.Scram, (token, credential) => (token.Name, Credential: credential))
                .ToLookup(each => each.Name, each => each.Credential);
            IEnumerable<string> users = request.Users is { Count: > 0 } asked
                ? asked.Select(user => user.Name)
                : credentials.Select(user => user.Key);
            return new()
            {
                Results = [.. users.CountBy(user => user).Select(user => Describe(user.Key, user.Value, credentials, call))],
            };
        }
        catch (Exception exception) when (exception is KafkaException or ProblemException)
        {
            KafkaException error = exception as KafkaException ?? Translate(((ProblemException)exception).Problem);
            if (call.Login is not { IsLibrdkafka: true })
            {
                return new() { ErrorCode = (short)error.Error, ErrorMessage = call.ErrorMessage(error.Message) };
            }

            // librdkafka frees an invalid pointer after a top-level error, so it gets the error for each user.
            string[] names = request.Users is { Count: > 0 } named ? [.. named.Select(user => user.Name)] : ["*"];
            call.Memory.ReserveResponse(names.Length, names.Sum(name => name.Length));
            return new()
            {
                Results =
                [
                    .. names.Select(name => new DescribeUserScramCredentialsResult
                    {
                        User = name, ErrorCode = (short)error.Error, ErrorMessage = call.ErrorMessage(error.Message),
                    }),
                ],
            };
        }
    }

    private async ValueTask<AlterUserScramCredentialsResponse> AlterAsync(
        AlterUserScramCredentialsRequest request, KafkaCall call)
    {
        ILookup<string, sbyte> deletions = request.Deletions.ToLookup(each => each.Name, each => each.Mechanism);
        ILookup<string, ScramCredentialUpsertion> upsertions = request.Upsertions.ToLookup(each => each.Name);
        string[] users = [.. deletions.Select(each => each.Key).Union(upsertions.Select(each => each.Key))];
        var results = new List<AlterUserScramCredentialsResult>();
        foreach (string user in users)
        {
            call.Memory.ReserveResponse(1, user.Length);
            try
            {
                call.Require(null);
                if (users.Length > UsersMax)
                {
                    throw new KafkaException(KafkaError.InvalidRequest, $"a request can change at most {UsersMax} users");
                }

                await AlterAsync(
                    user, [.. deletions[user].Select(MechanismOf)], [.. upsertions[user].Select(CredentialOf)], call);
                results.Add(new AlterUserScramCredentialsResult { User = user, ErrorMessage = null });
            }
            catch (Exception exception) when (exception is KafkaException or ProblemException)
            {
                KafkaException error = exception as KafkaException ?? Translate(((ProblemException)exception).Problem);
                results.Add(new AlterUserScramCredentialsResult
                {
                    User = user, ErrorCode = (short)error.Error, ErrorMessage = call.ErrorMessage(error.Message),
                });
            }
        }

        return new() { Results = results };
    }

    private Task AlterAsync(string user, ScramMechanism[] deleted, ScramCredential[] added, KafkaCall call)
    {
        ScramMechanism[] changed = [.. deleted, .. added.Select(credential => credential.Mechanism)];
        if (NewToken.FindNameProblem(user) is { } problem)
        {
            throw new KafkaException(KafkaError.UnacceptableCredential, problem);
        }

        if (changed.Distinct().Count() < changed.Length || (deleted.Length > 0 && added.Length > 0))
        {
            throw new KafkaException(KafkaError.DuplicateResource, "the request changes the user's credential twice");
        }

        return tokens.UpdateAsync(call.Access.Caller, user, Change, call.Ended);

        TokenEntry Change(TokenEntry? existing)
        {
            TokenEntry token = existing ?? TokenChanges.NewUser(user);
            return deleted.Except(token.Scram.Select(credential => credential.Mechanism)).Any()
                ? throw new KafkaException(KafkaError.ResourceNotFound, "the user has no credential for this mechanism")
                : added.Length > 0 ? PasswordChange.Apply(token, added)
                : token with { Scram = [.. token.Scram.Where(credential => !deleted.Contains(credential.Mechanism))] };
        }
    }
}
