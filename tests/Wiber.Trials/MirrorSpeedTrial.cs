using System.Diagnostics;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Runs <c>wiber mirror</c> of two builds in turns, to a Wiber cluster and to its Kafka port. Each run includes the comparison.
/// The new build must not be slower than the old one.
/// </summary>
internal static class MirrorSpeedTrial
{
    private const int Rounds = 3;

    /// <param name="before">The path of the old <c>wiber</c>.</param>
    /// <param name="after">The path of the new one.</param>
    /// <param name="messages">The number of messages.</param>
    public static async Task<int> RunAsync(string before, string after, int messages)
    {
        await using TestCluster source = await TestCluster.StartAsync(profile: TestProfile.Local);
        await using TestCluster target =
            await TestCluster.StartAsync(name: "target", hasKafkaPorts: true, profile: TestProfile.Local);
        await MirrorTrial.FillAsync(source, messages);
        bool isSlower = false;
        foreach ((string name, string to) in
            ((string, string)[])[("Wiber", target.Config.FilePath), ("Kafka port", MirrorRun.KafkaOf(target.Config))])
        {
            List<double>[] seconds = [[], []];
            for (int run = 0; run < 2 * Rounds; run++)
            {
                long start = Stopwatch.GetTimestamp();
                using MirrorRun mirror = MirrorRun.StartProgram(run % 2 == 0 ? before : after, source.Config.FilePath, to);
                (int exitCode, string output, string errors) = await mirror.WaitAsync();
                seconds[run % 2].Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
                if (exitCode != 0)
                {
                    Console.WriteLine($"{errors}{output}exit code {exitCode}");
                    return 1;
                }

                await target.Client.DeleteTopicAsync(MirrorTrial.Topic);
            }

            double[] medians = [.. seconds.Select(each => each.Median())];
            Console.WriteLine($"{messages:N0} messages to {name}: old {Describe(0)}, new {Describe(1)}");
            isSlower |= medians[1] > medians[0];

            string Describe(int build) =>
                $"{medians[build]:F1} s ({string.Join(", ", seconds[build].Select(each => $"{each:F1}"))})";
        }

        return isSlower ? 1 : 0;
    }
}
