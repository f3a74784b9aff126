using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Protocol.Messages;

namespace Wiber.Fuzz.Targets;

/// <summary>
/// An encoded batch: what is accepted has exactly one encoding, unless it is of version 2, where text may stand as any bytes do;
/// every protocol can show it.
/// </summary>
internal sealed class BatchFormatTarget : FuzzTarget
{
    public override string Name => "batch";

    public override int Weight => 40;

    public override IReadOnlyList<byte[]> Corpus => SampleMessages.Batches;

    public override Verdict Try(FuzzInput input)
    {
        if (!MessageBatchValidator.TryValidate(input.Bytes, out _))
        {
            return Verdict.Refused;
        }

        byte[] anew = BatchRewriter.Rewrite(input.Bytes);
        bool isFirst = input.Bytes[0] == 1;
        RequireEqual(isFirst ? input.Bytes : BatchRewriter.Rewrite(anew), anew, "the batch written anew");
        ShownMessages.Show(input.Bytes);
        return Verdict.Accepted;
    }
}
