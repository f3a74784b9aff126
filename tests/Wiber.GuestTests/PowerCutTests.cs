namespace Wiber.GuestTests;

/// <summary>
/// Cuts the power of three nodes while a Kafka producer commits transactions of jobs and a queue worker acknowledges them. The clients
/// report their results on the serial port, so that record survives.
/// </summary>
[Collection(nameof(Guests))]
public sealed class PowerCutTests(Guests guests, ITestOutputHelper output)
{
    private const int Rounds = 2;
    private const int TransactionSize = 8;
    private const string Start = "wiber up --timeout 60";

    [Fact]
    public async Task Queues_and_transactions_survive_power_cuts()
    {
        await using Guest guest = await guests.CreateAsync(output);
        await guest.BootAsync();
        await guest.RunAsync($"""
            wiber init --kafka
            printf '[log]\nsegment_bytes = 65536\n' >> cluster.toml
            touch unsynced; sync
            {Start}
            wiber topics create jobs --partitions 3
            wiber queue create workers --topic jobs --attempts 0 --time-limit 0
            wiber topics create undecided
            """);

        List<string> history = [];
        for (int round = 1; round <= Rounds; round++)
        {
            await OpenTransactionAsync(guest);

            // A missing sync is most likely to show directly after a response.
            (string trigger, int remaining) = round % 2 == 0
                ? ("acknowledged ", Random.Shared.Next(30, 60))
                : ("committed ", Random.Shared.Next(15, 25));
            history.AddRange(await guest.CutPowerDuringAsync(
                $"echo lost > unsynced; produce-transactions {round} {TransactionSize} & trap 'kill $!' EXIT; work-queue",
                line => line.StartsWith(trigger, StringComparison.Ordinal) && --remaining == 0));
            await guest.BootAsync();
            Assert.True(await guest.RunAsync("cat unsynced") != "lost", "the power cut kept data that was not synced");
            await guest.RunAsync($"{Start}; wiber transactions abort undecided --yes; wiber send undecided {round}");
        }

        // The producer's successor aborts the transaction that the last power cut may have interrupted.
        await guest.RunAsync("kcat -P -b 127.0.0.1:9092 -t jobs -X transactional.id=producer");
        history.AddRange((await guest.RunAsync("timeout 120 work-queue drain")).Split('\n'));
        for (int port = 9101; port <= 9103; port++)
        {
            Verify(history, await ReadAsync(guest, port, "jobs", "key"));
            Assert.Equal(Enumerable.Range(1, Rounds).Select(round => $"{round}"), await ReadAsync(guest, port, "undecided", "payload"));
        }
    }

    private static async Task OpenTransactionAsync(Guest guest)
    {
        // kcat commits at the end of its input.
        await guest.RunAsync("""
            exec &> /dev/null
            { seq -f %0100g 100; sleep infinity; } |
              kcat -P -b 127.0.0.1:9092 -t undecided -X transactional.id=undecided -X transaction.timeout.ms=900000 &
            """);
        await guest.EventuallyAsync("wiber transactions | grep 'undecided.*@'");
    }

    private static async Task<string[]> ReadAsync(Guest guest, int port, string topic, string field)
    {
        string url = $"127.0.0.1:{port}/v1/topics/{topic}/messages?limit=10000&consistency=linearizable";
        return (await guest.EventuallyAsync($"curl -sSf '{url}' | jq -r '.messages | map(.{field}) | join(\" \")'")).Split(' ');
    }

    private static void Verify(List<string> history, string[] stored)
    {
        // A line without its period was truncated by the power cut.
        ILookup<string, string> results = history.Where(line => line.EndsWith('.'))
            .Select(line => line[..^1].Split(' '))
            .ToLookup(words => words[0], words => words[^1]);
        ILookup<string, string> transactions = stored.ToLookup(job => job[..job.LastIndexOf('-')]);

        Assert.Distinct(stored);
        Assert.All(results["committed"], name => Assert.True(transactions.Contains(name), "a committed transaction is lost"));
        Assert.All(transactions, jobs => Assert.True(jobs.Count() == TransactionSize, "a transaction is incomplete"));
        Assert.All(results["leased"], job => Assert.True(stored.Contains(job), "an uncommitted job was leased"));
        Assert.All(stored, job => Assert.True(results["acknowledging"].Contains(job), "the queue lost an unfinished job"));
        Assert.All(results["acknowledged"], job => Assert.True(
            history.LastIndexOf($"leased {job}.") < history.IndexOf($"acknowledged {job}."), "a finished job was leased again"));
    }
}
