using System.CommandLine;
using Wiber.Admin.Measuring;
using Wiber.Client.Messages;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options of <c>wiber bench</c>, and the load they describe.</summary>
internal sealed class BenchOptions
{
    private const int ProducersMax = 256;
    private const long DurationMsMax = 24 * 60 * 60 * 1000;

    private static readonly TimeSpan DurationDefault = TimeSpan.FromSeconds(10);

    public Option<long?> Rate { get; } = NumberOption.Whole(
        "--rate", 1, 10_000_000, "The total rate of all producers, in messages per second. Default: unlimited.");

    public Option<long?> Size { get; } = NumberOption.Bytes(
        "--size", MessageBatchLimits.PayloadBytesMax, "The payload size, such as 256, 4K or 1M. Default: 256.");

    public Option<long?> Producers { get; } = NumberOption.Whole(
        "--producers", 1, ProducersMax, "The number of concurrent producers. Each waits for its acknowledgement. Default: 8.");

    public Option<long?> Batch { get; } = NumberOption.Whole(
        "--batch", 1, MessageBatchLimits.MessagesMax,
        "Messages per request, sent as one encoded batch to partition 0. Default: 1, sent as JSON.");

    public Option<long?> Duration { get; } = NumberOption.Time(
        "--duration", DurationMsMax, "How long to run, such as 30s or 5m. Default: 10s, or until --count is reached.");

    public Option<long?> Count { get; } = NumberOption.Whole("--count", 1, long.MaxValue, "The number of messages to publish.");

    public Option<string?> Acks { get; } = AcksOption.Create(
        "When a message is acknowledged: once it is on disk on a majority of nodes (quorum), on disk on the leader (leader), or received "
        + "by the leader (none). Default: quorum.");

    public Option<string?> Topic { get; } = new("--topic")
    {
        Description = "The topic to publish to. Default: a temporary topic that is deleted afterwards.",
        HelpName = "TOPIC",
    };

    public Option<bool> Csv { get; } = new("--csv") { Description = "Print the results as CSV: a header row and a data row." };

    public void AddTo(Command verb)
    {
        verb.AddOptions(Rate, Size, Producers, Batch, Duration, Count, Acks, Topic, Csv);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(Csv) is not null && result.GetValue<bool>("--json"))
            {
                result.AddError("--csv and --json cannot be used together; choose one output format");
            }
        });
    }

    /// <summary>Bytes of each payload.</summary>
    public int ReadSize(ParseResult arguments) => (int)(arguments.GetValue(Size) ?? 256);

    /// <summary>The load.</summary>
    /// <exception cref="CommandException">It would never begin.</exception>
    public LoadOptions ReadLoad(ParseResult arguments) => new()
    {
        Producers = (int)(arguments.GetValue(Producers) ?? 8),
        MessagesPerPublish = (int)(arguments.GetValue(Batch) ?? 1),
        MessagesPerSecond = arguments.GetValue(Rate),
        CountMax = arguments.GetValue(Count),
        Duration = ReadDuration(arguments),
    };

    private TimeSpan? ReadDuration(ParseResult arguments) => arguments.GetValue(Duration) switch
    {
        0 => throw new CommandException(ExitCode.Usage, "--duration must be greater than 0"),
        { } ms => TimeSpan.FromMilliseconds(ms),
        null => arguments.GetValue(Count) is null ? DurationDefault : null,
    };
}
