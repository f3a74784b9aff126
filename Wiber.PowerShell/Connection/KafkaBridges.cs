using Wiber.Client.Kafka;

namespace Wiber.PowerShell.Connection;

/// <summary>
/// What stands between the cmdlets and Kafka clusters: a program for each, see <see cref="KafkaBridge"/>, for all sessions of this process.
/// </summary>
internal static class KafkaBridges
{
    private static readonly object Gate = new();
    private static readonly Dictionary<string, (KafkaPlace Place, KafkaBridge? Bridge)> Known = new(StringComparer.Ordinal);

    /// <summary>Notes how to speak to a cluster; what speaks to it otherwise ends.</summary>
    public static void Set(KafkaPlace place)
    {
        End(place);
        lock (Gate)
        {
            Known[place.ToString()] = (place, null);
        }
    }

    /// <summary>Returns a cluster with the settings that it was connected with.</summary>
    public static KafkaPlace Complete(KafkaPlace place)
    {
        lock (Gate)
        {
            return Known.GetValueOrDefault(place.ToString(), (place, null)).Place;
        }
    }

    /// <summary>The program for a cluster, which is started if it does not run.</summary>
    /// <param name="place">The cluster. If it was noted before, its settings are those of then: objects name it without them.</param>
    public static KafkaBridge Find(KafkaPlace place)
    {
        lock (Gate)
        {
            (KafkaPlace known, KafkaBridge? bridge) = Known.GetValueOrDefault(place.ToString(), (place, null));
            if (bridge is null or { HasEnded: true })
            {
                bridge?.Dispose();
                bridge = Task.Run(() => KafkaBridge.StartAsync(known)).GetAwaiter().GetResult();
                Known[place.ToString()] = (known, bridge);
            }

            return bridge;
        }
    }

    /// <summary>Ends the program for a cluster; who needs it again starts another one.</summary>
    public static void End(KafkaPlace place)
    {
        lock (Gate)
        {
            if (Known.TryGetValue(place.ToString(), out (KafkaPlace Place, KafkaBridge? Bridge) known))
            {
                known.Bridge?.Dispose();
                Known[place.ToString()] = (known.Place, null);
            }
        }
    }
}
