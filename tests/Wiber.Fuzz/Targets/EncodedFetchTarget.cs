using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Protocol.Api;

namespace Wiber.Fuzz.Targets;

/// <summary>
/// An answer with messages as they are stored, as the client reads it. They are decoded when a program asks for something of them, which
/// must not fail then.
/// </summary>
internal sealed class EncodedFetchTarget : FuzzTarget
{
    public override string Name => "encoded-fetch";

    public override int Weight => 40;

    public override IReadOnlyList<byte[]> Corpus => SampleAnswers.Encoded;

    public override Verdict Try(FuzzInput input)
    {
        FetchAnswer answer;
        try
        {
            answer = WiberClient.ReadMessages("topic", input.Bytes);
        }
        catch (WiberApiException exception)
        {
            Require(exception.Code == WiberErrorCodes.InvalidAnswer, $"a refusal with the code {exception.Code}");
            return Verdict.Refused;
        }

        foreach (Message message in answer.Messages)
        {
            Check(message);
        }

        return Verdict.Accepted;
    }

    private static void Check(Message message)
    {
        byte[] written = JsonSerializer.SerializeToUtf8Bytes(message, WiberJsonContext.Default.Message);
        Message read = JsonSerializer.Deserialize(written, WiberJsonContext.Default.Message)!;
        RequireEqual(written, JsonSerializer.SerializeToUtf8Bytes(read, WiberJsonContext.Default.Message), "the message written anew");
        RequireEqual(message.GetBytes(), read.GetBytes(), "the payload written anew");
        Require(message.GetText() == read.GetText(), "the payload as text is another one when it is written anew");
        Require(message.GetClock() == read.GetClock(), "the sender's clock is another one when it is written anew");
    }
}
