using System.Globalization;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Messages that are delivered later, over a restart of all nodes: how late each one reaches who waits for it. A disk whose syncs take long
/// makes them late; <c>TMPDIR=/dev/shm</c> leaves it out.
/// </summary>
internal static class DelaysTrial
{
    private const string Topic = "reminders";
    private const int RequestMax = 500;
    private static readonly TimeSpan RestartTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Distance = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Bound = TimeSpan.FromMilliseconds(100);

    public static async Task<int> RunAsync(int messages)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        DateTimeOffset first = DateTimeOffset.UtcNow + RestartTime;
        foreach (int[] numbers in Enumerable.Range(0, messages).Chunk(RequestMax))
        {
            await cluster.Client.PublishAsync(Topic, [.. numbers.Select(number => OutgoingMessage.Text($"{number}") with { DeliverAt = DueOf(number) })]);
        }

        await cluster.KillAllAsync();
        await cluster.StartAllAsync();
        var stored = new List<double>();
        var received = new List<double>();
        await foreach (Message message in cluster.Client.ReceiveAsync(Topic, FetchStart.Earliest))
        {
            DateTimeOffset due = DueOf(int.Parse(message.GetText(), CultureInfo.InvariantCulture));
            received.Add((DateTimeOffset.UtcNow - due).TotalMilliseconds);
            stored.Add((message.Timestamp!.Value - due).TotalMilliseconds);
            if (received.Count == messages)
            {
                break;
            }
        }

        Print("in their topic", stored);
        Print("received", received);
        return received.Max() <= Bound.TotalMilliseconds ? 0 : 1;

        DateTimeOffset DueOf(int number) => first + (number * Distance);
    }

    private static void Print(string what, List<double> lateMs)
    {
        double[] sorted = [.. lateMs.Order()];
        Console.WriteLine(
            $"{what}: {sorted.Length} messages, median {sorted.Median():F1} ms late, 99 % {sorted[sorted.Length * 99 / 100]:F1}, "
            + $"worst {sorted[^1]:F1}, earliest {sorted[0]:F1}");
    }
}
