using Wiber.Client.Transport;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Reading;

/// <summary>
/// Lets the pages of one linearizable read share a confirmation. The first response has a log index that covers every write that
/// was acknowledged before the read. A node that has applied that index serves a later page without asking the leader.
/// </summary>
internal sealed class ReadBarrier
{
    private string? _index;

    /// <summary>Every node has applied index 0, so the read is local.</summary>
    public static IReadOnlyDictionary<string, string> LocalHeaders { get; } = new Dictionary<string, string> { [RouteHeaders.ReadIndex] = "0" };

    public async Task<Attempt> ExchangeAsync(RequestSender sender, ApiRequest request, CancellationToken cancellationToken)
    {
        if (_index is not null)
        {
            request = request with { Headers = new Dictionary<string, string>(request.Headers!) { [RouteHeaders.ReadIndex] = _index } };
        }

        Attempt attempt = await sender.ExchangeAsync(request, cancellationToken).ConfigureAwait(false);
        if (attempt.Headers?.TryGetValues(RouteHeaders.ReadIndex, out IEnumerable<string>? values) == true)
        {
            _index ??= values.First();
        }

        return attempt;
    }
}
