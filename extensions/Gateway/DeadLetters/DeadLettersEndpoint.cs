using System.Globalization;
using Microsoft.AspNetCore.Http;
using Wiber.Client.Api;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.DeadLetters;

/// <summary>
/// <c>GET /cluster/dead-letters</c>: what groups gave up, by topic and group. <c>GET /cluster/dead-letters/{topic}</c>: the letters
/// themselves. <c>POST /cluster/dead-letters/{topic}/{action}</c>: sends some back, or removes them.
/// </summary>
internal sealed class DeadLettersEndpoint(GatewayContext gateway)
{
    private const int LettersDefault = 100;
    private const int ChoiceBytesMax = 64 * 1024;

    /// <summary>Letters that are sent back or removed at a time: each is a change or two of the cluster.</summary>
    private const int AtOnceMax = 32;

    private readonly DeadLetterCounter _counter = new(gateway.Client);

    public async Task HandleSummaryAsync(HttpContext context) => await JsonAnswer.WriteAsync(
        context, await _counter.CountAsync(context.RequestAborted), GatewayJsonContext.Default.DeadLetterSummary);

    public async Task HandleListAsync(HttpContext context)
    {
        string topic = TopicOf(context);
        IQueryCollection query = context.Request.Query;
        string? group = query["group"];
        if (group is "")
        {
            throw new ProblemException(GatewayProblem.Invalid("query parameter group is empty; specify a value or omit it"));
        }

        string? before = query["before"];
        FetchAnswer answer = await gateway.Client.FetchAsync(
            topic,
            FetchStart.Last(ReadLimit(query["limit"]), string.IsNullOrEmpty(before) ? null : before),
            filter: group is null ? null : new MessageFilter
            {
                Headers = new Dictionary<string, string> { [DeadLetterHeaders.Group] = group },
            },
            consistency: ReadConsistency.Leader,
            cancellationToken: context.RequestAborted);
        LetterView[] letters = [.. answer.Messages.Select(DeadLetter.Find).OfType<DeadLetter>().Select(LetterView.Of).Reverse()];
        await JsonAnswer.WriteAsync(
            context, new DeadLetterPage(letters, answer.Before), GatewayJsonContext.Default.DeadLetterPage);
    }

    public async Task HandleActionAsync(HttpContext context)
    {
        string topic = TopicOf(context);
        Func<LetterPlace, CancellationToken, Task<bool>> act = context.Request.RouteValues["action"] switch
        {
            "send-back" => (place, token) => SendBackAsync(topic, place, token),
            "remove" => (place, token) => RemoveAsync(topic, place, token),
            var other => throw new ProblemException(new GatewayProblem(
                StatusCodes.Status404NotFound, "unknown_path", $"unknown action \"{other}\"; use send-back or remove")),
        };
        LetterChoice choice = await JsonAnswer.ReadAsync(context, GatewayJsonContext.Default.LetterChoice, ChoiceBytesMax);
        if (choice.Letters is not { Count: > 0 and <= LetterChoice.LettersMax } chosen)
        {
            throw new ProblemException(GatewayProblem.Invalid(
                $"the request must list 1 to {LetterChoice.LettersMax} dead letters, such as {{\"letters\": [{{\"partition\": "
                + $"0, \"offset\": 3}}]}}"));
        }

        int done = 0;
        int kept = 0;
        var errors = new List<LetterError>();
        foreach (LetterPlace[] some in chosen.Chunk(AtOnceMax))
        {
            // What was begun is seen to its end, whether the one who asked waits or not.
            foreach ((LetterPlace place, bool isRemoved, string? error) in await Task.WhenAll(
                some.Select(place => TryAsync(act, place, gateway.Ending))))
            {
                if (error is not null)
                {
                    errors.Add(new LetterError(place.Partition, place.Offset, error));
                }
                else
                {
                    done++;
                    kept += isRemoved ? 0 : 1;
                }
            }
        }

        await JsonAnswer.WriteAsync(context, new LettersDone(done, kept, errors), GatewayJsonContext.Default.LettersDone);
    }

    private static async Task<(LetterPlace Place, bool IsRemoved, string? Error)> TryAsync(
        Func<LetterPlace, CancellationToken, Task<bool>> act, LetterPlace place, CancellationToken cancellationToken)
    {
        try
        {
            return (place, await act(place, cancellationToken), null);
        }
        catch (WiberApiException error)
        {
            return (place, false, error.Detail);
        }
    }

    /// <summary>Sends a letter back; says whether it is gone from the dead letters.</summary>
    private async Task<bool> SendBackAsync(string topic, LetterPlace place, CancellationToken cancellationToken)
    {
        FetchAnswer answer = await gateway.Client.FetchAsync(
            topic,
            FetchStart.At(place.Offset),
            1,
            partition: place.Partition,
            consistency: ReadConsistency.Leader,
            cancellationToken: cancellationToken);
        return answer.Messages is [var message] && message.Offset == place.Offset && DeadLetter.Find(message) is { } letter
            ? (await gateway.Client.SendBackAsync(letter, cancellationToken)).IsRemoved
            : throw new WiberApiException(WiberErrorCodes.UnknownMessage, null, "the dead letter no longer exists; "
                + "refresh the list");
    }

    private async Task<bool> RemoveAsync(string topic, LetterPlace place, CancellationToken cancellationToken)
    {
        await gateway.Client.DeleteMessageAsync(topic, place.Partition, place.Offset, cancellationToken);
        return true;
    }

    private static string TopicOf(HttpContext context) => (string)context.Request.RouteValues["topic"]!;

    private static int ReadLimit(string? text) =>
        string.IsNullOrEmpty(text) ? LettersDefault
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int limit) && limit is > 0 and <= LetterChoice.LettersMax
            ? limit
            : throw new ProblemException(GatewayProblem.Invalid($"limit must be between 1 and {LetterChoice.LettersMax}, not {text}"));
}
