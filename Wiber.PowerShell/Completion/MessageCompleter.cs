using System.Collections;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.PowerShell.Completion;

/// <summary>Completes a part of messages with what the last messages of the topic have there.</summary>
/// <param name="find">Gives that part of a message.</param>
public abstract class MessageCompleter(Func<Message, string?> find) : Completer
{
    private const int LookedThrough = 100;

    internal override async Task<IEnumerable<string>> FindAsync(
        WiberClient client, ClusterConfig? config, IDictionary bound, CancellationToken cancellationToken)
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        if (bound["Topic"] is string { Length: > 0 } topic)
        {
            var source = new ClusterSource(client, topic, null, new MessageFilter(), ReadConsistency.Local, null);
            await foreach (Message message in new TopicReader(source, _ => { })
                .ReadLastAsync(LookedThrough, cancellationToken).ConfigureAwait(false))
            {
                if (find(message) is { Length: > 0 } name)
                {
                    found.Add(name);
                }
            }
        }

        return found;
    }
}

/// <summary>Completes senders.</summary>
public sealed class SenderCompleter() : MessageCompleter(message => message.Sender);

/// <summary>Completes recipients.</summary>
public sealed class RecipientCompleter() : MessageCompleter(message => message.Recipient);

/// <summary>Completes keys.</summary>
public sealed class KeyCompleter() : MessageCompleter(message => message.Key);
