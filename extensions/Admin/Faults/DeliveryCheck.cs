using System.Text.Json.Serialization;

namespace Wiber.Client.Faults;

/// <summary>Specifies how the messages of a topic are compared with the results of an application.</summary>
/// <param name="Topic">The topic. Its messages since the faults were last cleared are compared.</param>
public sealed record DeliveryCheck(string Topic)
{
    /// <summary>Gets the consumer group or queue to wait for, or null.</summary>
    public string? Group { get; init; }

    /// <summary>Gets a function that names a message, such as by its order number. The default is the payload's text.</summary>
    public Func<Message, string> By { get; init; } = message => message.GetText();

    /// <summary>
    /// Gets a function that returns one name for each result of the application, in the order of processing. It is called when the
    /// group has finished. With null, the stored messages are the results, which tests only the producer.
    /// </summary>
    public Func<IEnumerable<string>>? Results { get; init; }

    /// <summary>Gets the names that the application was asked to send, or null. It reveals a message that was never stored.</summary>
    public IEnumerable<string>? Expected { get; init; }

    /// <summary>Gets a value indicating whether a name must have only one result.</summary>
    public bool Once { get; init; }

    /// <summary>Gets a value indicating whether the results of each key, or of a partition's messages without one, must be in order.</summary>
    public bool InOrder { get; init; }

    /// <summary>Gets the HTML file to write if the check fails. The default is a new file in the folder TestResults.</summary>
    public string? Timeline { get; init; }
}

/// <summary>The exception that is thrown when a <see cref="DeliveryCheck"/> fails. Its message is the verdict.</summary>
public sealed class DeliveryAssertionException : Exception
{
    internal DeliveryAssertionException(DeliveryVerdict verdict)
        : base(verdict.ToString()) => Timeline = verdict.Timeline!;

    /// <summary>Gets the path of the HTML timeline.</summary>
    public string Timeline { get; }
}

/// <summary>The result of a <see cref="DeliveryCheck"/>.</summary>
/// <param name="Summary">The counts and the names, in one line.</param>
/// <param name="Lost">The names without a result.</param>
/// <param name="Repeated">The names with several results, if the check forbids that.</param>
/// <param name="Reordered">The names whose result came after that of a later message, if the check forbids that.</param>
/// <param name="Findings">The first reasons why the check failed.</param>
internal sealed record DeliveryVerdict(string Summary, string[] Lost, string[] Repeated, string[] Reordered, DeliveryFinding[] Findings)
{
    private const int FindingsShown = 3;

    public bool Passed => Findings.Length == 0;

    public string? Timeline { get; init; }

    public override string ToString() => string.Join(
        '\n',
        [
            Summary,
            .. Findings.Take(FindingsShown).SelectMany(finding => finding.Steps.Select(step => $"  {step}").Prepend(finding.Cause)),
            .. Timeline is null ? [] : (string[])[$"Timeline: {Timeline}"],
        ]);
}

/// <summary>One reason why a check failed, and the steps that led to it.</summary>
internal sealed record DeliveryFinding(string Cause, string[] Steps);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(DeliveryVerdict))]
internal sealed partial class VerdictJson : JsonSerializerContext;
