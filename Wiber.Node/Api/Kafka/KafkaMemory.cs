using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Limits;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Counts the memory of one Kafka request against the node's limits: the request, its decoded form and its decompressed records against
/// <c>request_bytes_max</c>, and the response against <c>answer_bytes_max</c>. Not thread-safe.
/// </summary>
internal sealed class KafkaMemory(NodeLimits limits, string? owner = null) : IMemoryBudget, IDisposable
{
    /// <summary>The limit for one response other than Fetch. A request can name the same large group or topic many times.</summary>
    public const int ResponseBytesMax = 64 * 1024 * 1024;

    /// <summary>A response up to this size is sent even if the limit is reached, so that slow consumers cannot block metadata.</summary>
    private const int SmallResponseBytes = 64 * 1024;

    /// <summary>An estimate for one object of a response, such as a partition.</summary>
    private const int ResponseItemBytes = 128;

    private long _responseBytes;

    /// <summary>The bytes that are counted against <c>request_bytes_max</c>.</summary>
    public long Reserved { get; private set; }

    public long BytesLeft => limits.RequestBytes.Max - Reserved;

    public void Reserve(long bytes)
    {
        if (!limits.RequestBytes.TryTake(bytes))
        {
            // Producers retry after this error.
            throw new KafkaException(
                KafkaError.NotEnoughReplicas,
                "this node has reached its memory limit for requests (request_bytes_max); retry later, or raise the limit");
        }

        Reserved += bytes;
    }

    /// <summary>
    /// Counts a part of the response. As over HTTP, a response may exceed what is left of the limit, unless other responses have used it up.
    /// </summary>
    /// <param name="items">The number of objects.</param>
    /// <param name="bytes">Text and data beyond what those objects usually have.</param>
    /// <exception cref="KafkaException">The response would exceed a memory limit.</exception>
    public void ReserveResponse(int items, long bytes = 0)
    {
        bytes += (long)items * ResponseItemBytes;
        long total = _responseBytes + bytes;
        if (total > ResponseBytesMax)
        {
            throw new KafkaException(
                KafkaError.InvalidRequest, $"the response would take more than {ResponseBytesMax} bytes; request fewer topics or groups");
        }

        if (total > SmallResponseBytes && limits.AnswerBytes.Total.Used - _responseBytes >= limits.AnswerBytes.Total.Max
            && !limits.AnswerBytes.HasRoom(owner))
        {
            throw new KafkaException(
                KafkaError.NotEnoughReplicas,
                "this node has reached its memory limit for responses (answer_bytes_max); retry later, or raise the limit");
        }

        CountResponse(bytes);
    }

    /// <summary>Counts a part of the response that already exists.</summary>
    public void CountResponse(long bytes)
    {
        limits.AnswerBytes.Take(owner, bytes);
        _responseBytes += bytes;
    }

    /// <summary>Stops counting a response that was sent or discarded.</summary>
    public void ReleaseResponse() => CountResponse(-_responseBytes);

    public void Dispose()
    {
        ReleaseResponse();
        limits.RequestBytes.Return(Reserved);
        Reserved = 0;
    }
}
