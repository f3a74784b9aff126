namespace Wiber.Testing.Requests;

/// <summary>An HTTP operation, or one version of a Kafka API.</summary>
internal abstract class Operation
{
    /// <summary>Only a node that hangs takes this long.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The OpenAPI operation id, or the Kafka API and its version, such as <c>Produce v9</c>.</summary>
    public abstract string Name { get; }

    /// <summary>The name without the version.</summary>
    public string Api => Name.Split(' ')[0];

    /// <summary>Whether the request has any parameter or body.</summary>
    public virtual bool HasInput => true;

    /// <summary>False for a version that the node advertises only because some clients require it, and always rejects.</summary>
    public virtual bool CanSucceed => true;

    /// <summary>Whether the operation is always rejected by a cluster without TLS and tokens.</summary>
    public abstract bool RequiresSecurity { get; }

    /// <summary>Whether the request may ask the node to delay its response, as a long poll does.</summary>
    protected abstract bool MayWait { get; }

    /// <summary>Generates a request, sends it and classifies the response.</summary>
    public async Task<Exchange> RunAsync(NodeClient node, Episode episode, Choices choices)
    {
        GeneratedRequest request = Generate(node, episode, choices);
        using var timeout = new CancellationTokenSource(
            MayWait ? TimeSpan.FromMilliseconds(choices.IsMinimal ? 3_000 : 400) : ResponseTimeout);
        try
        {
            return new Exchange(request.Description, await request.SendAsync(timeout.Token));
        }
        catch (OperationCanceledException)
        {
            return new Exchange(request.Description, MayWait ? Outcome.Rejected("abandoned") : Outcome.Failed("no response"));
        }
        catch (Exception error) when (error is IOException or HttpRequestException or InvalidDataException)
        {
            // The Kafka protocol has no general error response: a broker rejects an unsupported version by closing the connection.
            string reason = error is EndOfStreamException ? "the node closed the connection" : error.GetBaseException().Message;
            return new Exchange(request.Description, CanSucceed ? Outcome.Failed(reason) : Outcome.Rejected("closed"));
        }
    }

    protected abstract GeneratedRequest Generate(NodeClient node, Episode episode, Choices choices);
}

/// <summary>A request, as text for a failure report and as the function that sends it.</summary>
internal sealed record GeneratedRequest(string Description, Func<CancellationToken, Task<Outcome>> SendAsync);

/// <summary>A request and its outcome.</summary>
internal sealed record Exchange(string Request, Outcome Outcome);

/// <summary>How a node responded. A rejection is correct behavior; a failure is a bug.</summary>
internal sealed record Outcome(bool IsSuccess, bool IsFailure, string Detail)
{
    public static Outcome Success { get; } = new(true, false, "ok");

    public static Outcome Rejected(string code) => new(false, false, code);

    public static Outcome Failed(string reason) => new(false, true, reason);
}
