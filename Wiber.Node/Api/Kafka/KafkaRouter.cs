using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka;

/// <summary>Writes the body of an answer.</summary>
internal delegate void KafkaAnswer(KafkaWriter writer);

/// <summary>
/// Takes a request. It returns when the next one of the connection may be taken; the answer may come later, and is null where the client
/// wants none.
/// </summary>
internal delegate ValueTask<Task<KafkaAnswer?>> KafkaHandler(ref KafkaReader body, KafkaCall call);

/// <summary>A kind of request that the node answers.</summary>
/// <param name="Key">Its number in the protocol.</param>
/// <param name="VersionMin">The lowest version that clients are told.</param>
/// <param name="VersionMax">The highest.</param>
/// <param name="Action">
/// What it does. The session admits every request as far as any token allows; a handler whose action needs more calls
/// <see cref="KafkaCall.Admit(string)"/>, because only it can put the error into the response.
/// </param>
/// <param name="Handler">Answers it.</param>
internal sealed record KafkaApi(short Key, short VersionMin, short VersionMax, ClientAction Action, KafkaHandler Handler)
{
    /// <summary>Counts what is answered.</summary>
    public KafkaMeter Meter { get; } = new(KafkaApis.NameOf(Key));

    /// <summary>Whether it may be taken while those before it are not answered yet.</summary>
    public bool IsPipelined { get; init; }

    /// <summary>Decodes the body of a request and passes it to the <see cref="Handler"/>.</summary>
    public ValueTask<Task<KafkaAnswer?>> BeginAsync(ReadOnlyMemory<byte> body, KafkaCall call)
    {
        var reader = new KafkaReader(body) { Budget = call.Memory };
        return Handler(ref reader, call);
    }
}

/// <summary>The kinds of requests that a node answers, by their numbers.</summary>
internal sealed class KafkaRouter(AdminForwarder forwarder)
{
    private readonly Dictionary<short, KafkaApi> _apis = [];

    /// <summary>In the order of their numbers.</summary>
    public IEnumerable<KafkaApi> Apis => _apis.Values.OrderBy(api => api.Key);

    public KafkaApi? Find(short key) => _apis.GetValueOrDefault(key);

    public void Add(KafkaApi api) => _apis.Add(api.Key, api);

    /// <summary>Adds a kind of request that is answered before the next one is taken.</summary>
    /// <param name="versions">The lowest and the highest version that clients are told.</param>
    /// <param name="action">See <see cref="KafkaApi.Action"/>.</param>
    /// <param name="answer">Answers it.</param>
    public void Add<TRequest, TResponse>(
        (short Min, short Max) versions,
        ClientAction action,
        Func<TRequest, KafkaCall, ValueTask<TResponse>> answer)
        where TRequest : IKafkaMessage<TRequest>
        where TResponse : IKafkaMessage<TResponse>
    {
        short key = TRequest.ApiKey;
        Add(new KafkaApi(key, versions.Min, versions.Max, action, Handle));

        ValueTask<Task<KafkaAnswer?>> Handle(ref KafkaReader body, KafkaCall call) =>
            AnswerAsync(TRequest.Read(ref body, call.Version), call);

        async ValueTask<Task<KafkaAnswer?>> AnswerAsync(TRequest request, KafkaCall call)
        {
            TResponse response =
                AdminForwarder.IsForwarded(key) && await forwarder.TryForwardAsync(key, request.Write, call) is { } body
                ? Decode(body, call.Version)
                : await answer(request, call);
            return Task.FromResult<KafkaAnswer?>(writer => response.Write(writer, call.Version));
        }

        static TResponse Decode(byte[] body, short version)
        {
            var reader = new KafkaReader(body);
            return TResponse.Read(ref reader, version);
        }
    }
}
