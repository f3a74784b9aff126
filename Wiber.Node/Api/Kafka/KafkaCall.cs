using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Sasl;
using Wiber.Node.Api.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka;

/// <summary>A request in flight: its client, its version, and the memory that it holds until its response is sent.</summary>
/// <param name="Client">The client.</param>
/// <param name="Version">The version of the request and of its response.</param>
/// <param name="Access">The client's token.</param>
/// <param name="Runs">The earlier batches of the connection.</param>
/// <param name="Ended">Cancelled when the connection ends.</param>
internal sealed record KafkaCall(
    KafkaClient Client, short Version, SessionAccess Access, ProducerRuns Runs, CancellationToken Ended) : IDisposable
{
    /// <summary>An error message may quote the request, and the protocol limits a string to 32,767 bytes.</summary>
    private const int ErrorMessageCharsMax = 1_000;

    private HashSet<string>? _changed;

    public required AdmissionControl Admission { get; init; }

    /// <summary>The action that the routing table gives this kind of request.</summary>
    public required ClientAction Action { get; init; }

    public required KafkaMemory Memory { get; init; }

    /// <summary>Whether a follower has forwarded the request. It is not forwarded again.</summary>
    public bool IsForwarded { get; init; }

    /// <summary>Null for a forwarded request.</summary>
    public ProduceThrottle? Throttle { get; init; }

    /// <summary>The SASL state of the connection.</summary>
    public SaslLogin? Login { get; init; }

    /// <summary>Closes the connection and logs a reason. It stays valid until <see cref="Ended"/>.</summary>
    public Action<string>? Close { get; init; }

    /// <summary>The request's buffer, which decoded records refer to.</summary>
    public KafkaRequest? Request { get; set; }

    /// <summary>Buffers that the response refers to.</summary>
    public IDisposable? ResponseBuffers { get; set; }

    /// <summary>Submits the request's action on one topic or group to admission.</summary>
    /// <returns>The error code for that topic or group.</returns>
    public KafkaError Admit(string? resource) => Admit(Action, resource);

    /// <summary>Submits another action of the request, such as reading the topic of a commit.</summary>
    public KafkaError Admit(ClientAction action, string? resource) =>
        Admission.Admit(new Operation(Access.Caller, action, resource)) is { } problem
            ? KafkaProblems.OfAdmission(problem, action)
            : KafkaError.None;

    /// <summary>Like <see cref="Admit(ClientAction, string)"/>, but does not validate the name.</summary>
    public KafkaError Authorize(ClientAction action, string resource) =>
        Admission.Admit(new Operation(Access.Caller, action, resource)) is { Code: WiberErrorCodes.Forbidden } problem
            ? KafkaProblems.OfAdmission(problem, action)
            : KafkaError.None;

    /// <summary>Charges a group to the client, before the coordinator creates it on the client's behalf.</summary>
    public KafkaError ChargeGroup(string group, bool addsMember, IEnumerable<(string Group, int Count)> unlogged)
    {
        try
        {
            if (Access.Caller.Grant is { } grant)
            {
                if (addsMember)
                {
                    Admission.Quotas.RequireMember(grant, group, unlogged);
                }

                Admission.Quotas.ReserveGroup(grant, group);
            }

            return KafkaError.None;
        }
        catch (Problems.ProblemException error)
        {
            return KafkaProblems.Of(error.Problem);
        }
    }

    /// <inheritdoc cref="Caller.May"/>
    public bool May(ClientAction action, string resource) => Access.Caller.May(action, resource);

    /// <summary>Returns the authorized operations on a resource as Kafka's bit field.</summary>
    /// <param name="kind">The kind of resource.</param>
    /// <param name="name">Its name.</param>
    /// <param name="applicable">The bits of the operations that exist for this kind.</param>
    public int OperationsOn(ResourceKind kind, string name, int applicable) => Access.Caller.Grant is not { } grant
        ? applicable
        : applicable & Enum.GetValues<AccessOperation>()
            .Where(each => kind == ResourceKind.Topic && Authorization.IsShared(name)
                ? grant.Rights.AllowsEvery(each, kind)
                : grant.Rights.Allows(each, kind, name))
            .Sum(each => 1 << (int)each);

    /// <summary>Like <see cref="Admit(string)"/>, for responses that have an error message.</summary>
    /// <exception cref="KafkaException">The operation is rejected.</exception>
    public void Require(string? resource)
    {
        if (Admission.Admit(new Operation(Access.Caller, Action, resource)) is { } problem)
        {
            throw new KafkaException(KafkaProblems.OfAdmission(problem, Action), problem.Detail);
        }
    }

    /// <summary>Rejects a second change of one topic in a request, as Kafka does. Each change costs a round of replication.</summary>
    /// <exception cref="KafkaException">The request has named the topic before.</exception>
    public void RequireFirstChange(string topic)
    {
        if (!(_changed ??= []).Add(topic))
        {
            throw new KafkaException(KafkaError.InvalidRequest, $"the request specifies topic \"{topic}\" more than once; "
                + "specify each topic once");
        }
    }

    /// <summary>Truncates an error message and counts it as part of the response.</summary>
    /// <exception cref="KafkaException">The response would exceed a memory limit.</exception>
    public string ErrorMessage(string text)
    {
        string message = text.Length > ErrorMessageCharsMax ? $"{text.AsSpan(0, ErrorMessageCharsMax)}..." : text;
        Memory.ReserveResponse(items: 0, message.Length * sizeof(char));
        return message;
    }

    public void Dispose()
    {
        Request?.Dispose();
        ResponseBuffers?.Dispose();
        Memory.Dispose();
    }
}

/// <summary>Who sent a request.</summary>
/// <param name="Id">What the client calls itself; may be empty.</param>
/// <param name="Address">Where it connected from, without the port.</param>
internal sealed record KafkaClient(string Id, string Address);
