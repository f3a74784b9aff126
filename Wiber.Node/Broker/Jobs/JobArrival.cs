using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

/// <summary>What a queue needs to know of a message, when it is stored or scanned.</summary>
/// <param name="Id">Its position.</param>
/// <param name="Key">See <see cref="JobState.Key"/>.</param>
/// <param name="Kibibytes">See <see cref="JobState.Kibibytes"/>.</param>
/// <param name="Start">How it was started.</param>
internal readonly record struct JobArrival(JobId Id, long Key, int Kibibytes, JobStart Start)
{
    public static JobArrival Of(in MessageView message, JobId id, int bytes, JobStart start) =>
        new(id, HashKey(message), (bytes + 1023) / 1024, start);

    /// <summary>FNV-1a, but never 0. The hashes are stored, so the function must not change.</summary>
    private static long HashKey(in MessageView message)
    {
        if (!message.Has(MessageFields.Key))
        {
            return 0;
        }

        ulong hash = 0xcbf29ce484222325;
        foreach (byte each in message.Key)
        {
            hash = unchecked((hash ^ each) * 0x100000001b3);
        }

        return hash == 0 ? 1 : unchecked((long)hash);
    }
}
