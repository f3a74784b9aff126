using System.Globalization;
using Microsoft.AspNetCore.Http;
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

        // The dashboard pages from the oldest letter, so that sending back page after page keeps each key's order.
        (string? before, string? after, int limit) = (query["before"], query["after"], ReadLimit(query["limit"]));
        FetchStart start = after switch
        {
            null => FetchStart.Last(limit, string.IsNullOrEmpty(before) ? null : before),
            "earliest" or "" => FetchStart.Earliest,
            _ => FetchStart.AtCursor(after),
        };
        FetchAnswer answer = await gateway.Client.FetchAsync(
            topic,
            start,
            limit,
            filter: group is null ? null : new MessageFilter
            {
                Headers = new Dictionary<string, string> { [DeadLetterHeaders.Group] = group },
            },
            consistency: ReadConsistency.Leader,
            cancellationToken: context.RequestAborted);
        LetterView[] letters = [.. answer.Messages.Select(DeadLetter.Find).OfType<DeadLetter>().Select(letter => LetterView.Of(letter, answer))];
        bool hasNext = answer.Complete == false || answer.Messages.Count == limit;
        DeadLetterPage page = after is null
            ? new([.. Enumerable.Reverse(letters)], answer.Before, null)
            : new(letters, null, hasNext ? answer.Cursor : null);
        await JsonAnswer.WriteAsync(context, page, GatewayJsonContext.Default.DeadLetterPage);
    }

    public async Task HandleActionAsync(HttpContext context)
    {
        string topic = TopicOf(context);
        bool sendsBack = context.Request.RouteValues["action"] switch
        {
            "send-back" => true,
            "remove" => false,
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

        // The work continues if the caller disconnects.
        LettersDone result = await ChangeAsync(topic, chosen, sendsBack, gateway.Ending);
        await JsonAnswer.WriteAsync(context, result, GatewayJsonContext.Default.LettersDone);
    }

    /// <summary>As <c>wiber dead send-back --all</c>: one at a time, none overtakes a letter that has failed, and no cancelled job runs.</summary>
    private async Task<LettersDone> ChangeAsync(
        string topic, IEnumerable<LetterPlace> chosen, bool sendsBack, CancellationToken cancellationToken)
    {
        (int done, int kept, bool isStopped) = (0, 0, false);
        List<LetterError> errors = [];
        foreach (LetterPlace place in chosen.Distinct().OrderBy(each => (each.Partition, each.Offset)))
        {
            if (isStopped)
            {
                errors.Add(new LetterError(place.Partition, place.Offset, "skipped, because an earlier dead letter has failed"));
                continue;
            }

            try
            {
                DeadLetter letter = await ReadAsync(topic, place, cancellationToken);
                if (sendsBack && await gateway.Client.FindSendBackWarningAsync(letter, cancellationToken) is not null)
                {
                    errors.Add(new LetterError(place.Partition, place.Offset, "the job was cancelled; to run it anyway, start a new job with its payload"));
                    continue;
                }

                if (sendsBack)
                {
                    kept += (await gateway.Client.SendBackAsync(letter, cancellationToken)).IsRemoved ? 0 : 1;
                }
                else
                {
                    await gateway.Client.DeleteMessageAsync(topic, place.Partition, place.Offset, cancellationToken);
                }

                done++;
            }
            catch (WiberApiException error)
            {
                errors.Add(new LetterError(place.Partition, place.Offset, error.Detail));
                isStopped = error.Code != WiberErrorCodes.UnknownMessage;
            }
        }

        return new LettersDone(done, kept, errors);
    }

    private async Task<DeadLetter> ReadAsync(string topic, LetterPlace place, CancellationToken cancellationToken)
    {
        FetchAnswer answer = await gateway.Client.FetchAsync(
            topic,
            FetchStart.At(place.Offset),
            1,
            partition: place.Partition,
            consistency: ReadConsistency.Leader,
            cancellationToken: cancellationToken);
        bool isSameTopic = place.TopicNumber is null || place.TopicNumber == answer.GetPosition().TopicNumber;
        return isSameTopic && answer.Messages is [var message] && message.Offset == place.Offset && DeadLetter.Find(message) is { } letter
            ? letter
            : throw new WiberApiException(WiberErrorCodes.UnknownMessage, null, "the dead letter no longer exists; refresh the list");
    }

    private static string TopicOf(HttpContext context) => (string)context.Request.RouteValues["topic"]!;

    private static int ReadLimit(string? text) =>
        string.IsNullOrEmpty(text) ? LettersDefault
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int limit) && limit is > 0 and <= LetterChoice.LettersMax
            ? limit
            : throw new ProblemException(GatewayProblem.Invalid($"limit must be between 1 and {LetterChoice.LettersMax}, not {text}"));
}
