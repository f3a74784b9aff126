namespace Wiber.Client.Publishing;

/// <summary>Counts acknowledged messages for a summary. A duplicate is acknowledged, but not stored.</summary>
internal readonly record struct PublishTally(long Acknowledged, long Duplicates)
{
    public string Breakdown =>
        $"{Acknowledged - Duplicates} stored, {Duplicates} skipped as {(Duplicates == 1 ? "a duplicate" : "duplicates")}";

    /// <summary>A <see cref="PublishSummary"/> has no duplicates, and enumerating it would allocate every result.</summary>
    public static int CountDuplicates(IReadOnlyList<PublishAnswer> results) =>
        results is PublishSummary ? 0 : results.Count(result => result.Duplicate);

    /// <summary>A message without an ID can only be a duplicate of the client's own earlier attempt, so it counts as stored.</summary>
    public static IReadOnlyList<PublishAnswer> HideRetries(IReadOnlyList<OutgoingMessage> messages, IReadOnlyList<PublishAnswer> results) =>
        CountDuplicates(results) == 0
            ? results
            : results.Zip(messages, (result, message) => message.Id is null ? result with { Duplicate = false, Cancelled = false } : result)
                .ToArray();

    public PublishTally Add(IReadOnlyList<PublishAnswer> results) =>
        new(Acknowledged + results.Count, Duplicates + CountDuplicates(results));

    public override string ToString() =>
        $"{Acknowledged} {(Acknowledged == 1 ? "message" : "messages")} acknowledged{(Duplicates == 0 ? "" : $" ({Breakdown})")}";
}
