using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Node.Broker.Commands;

namespace Wiber.Fuzz.Targets;

/// <summary>The commands to the broker, as entries of the log hold them: each has one encoding.</summary>
internal sealed class CommandTarget : FuzzTarget
{
    public override string Name => "command";

    public override int Weight => 20;

    public override IReadOnlyList<byte[]> Corpus { get; } = [.. SampleCommands.All.Select(command => command.Encode())];

    public override Verdict Try(FuzzInput input)
    {
        if (!BrokerCommand.TryDecode(input.Bytes, out BrokerCommand? command))
        {
            return Verdict.Refused;
        }

        byte[] expected = input.Bytes;
        if (command is PutToken or RotateToken)
        {
            // Access rules are text with several spellings, so only the encoder's own output must stay identical.
            expected = command.Encode();
            Require(BrokerCommand.TryDecode(expected, out command), "the encoded token is rejected");
        }

        RequireEqual(expected, command!.Encode(), "the re-encoded command");
        return Verdict.Accepted;
    }
}
