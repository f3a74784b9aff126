using System.CommandLine;
using System.Text;
using Wiber.Client;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber request</c>: sends a request and prints the answer.</summary>
internal static class RequestVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("request", "Send a request and print the reply.", """
            The request is an ordinary message, and any consumer of the topic can reply to it, for example wiber run --reply. The
            first reply is printed. If no reply arrives in time, the exit code is 3. With --json, prints the whole reply message as
            one line.

            Examples:
              wiber request prices tea
              wiber request reports '{"year": 2026}' --content-type application/json --within 5m
            """);
        Argument<string> topic = verb.AddArgument("TOPIC", "The topic that the responders consume.");
        Argument<string> text = verb.AddArgument("TEXT", "The payload of the request.");
        Option<long?> within = NumberOption.Time(
            "--within", RequestOptions.TimeoutMax, "How long to wait for the reply, up to 1h. Default: 10s.");
        var key = new Option<string?>("--key", "-k") { Description = "The request's key.", HelpName = "KEY" };
        var contentType = new Option<string?>("--content-type", "-t")
        {
            Description = "The media type of the request. Default: text.",
            HelpName = "TYPE",
        };
        Option<Dictionary<string, string>?> headers = HeaderOption.Create("A header to add. Can be repeated.");
        verb.AddOptions(within, key, contentType, headers);
        runner.Bind(verb, async context =>
        {
            var request = new OutgoingMessage
            {
                Payload = Encoding.UTF8.GetBytes(context.Arguments.GetRequiredValue(text)),
                Key = context.Arguments.GetValue(key),
                ContentType = context.Arguments.GetValue(contentType),
                Headers = context.Arguments.GetValue(headers),
            };
            SendOptions.RequireValidPayload(request);
            RequestOptions? options = context.Arguments.GetValue(within) switch
            {
                null => null,
                0 => throw new CommandException(ExitCode.Usage, "--within must be greater than 0"),
                { } ms => new RequestOptions { Timeout = TimeSpan.FromMilliseconds(ms) },
            };
            using WiberClient client = await context.ConnectToLeaderAsync(await context.LoadClusterAsync());
            Message answer = await client.RequestAsync(
                context.Arguments.GetRequiredValue(topic), request, options, context.CancellationToken);
            string shown = MessageText.Payload(answer);
            context.Output.WriteLine(
                context.IsJson ? JsonLine.Of(answer) : context.Streams.IsOutputTerminal ? TerminalText.Escape(shown) : shown);
            return ExitCode.Done;
        });
        return verb;
    }
}
