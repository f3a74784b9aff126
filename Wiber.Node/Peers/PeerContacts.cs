using System.Collections.Concurrent;
using Wiber.Client.Transport;
using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>When each member's last heartbeat and last byte were read, which explains an election. Thread-safe.</summary>
internal sealed class PeerContacts(TimeProvider time)
{
    private readonly ConcurrentDictionary<NodeId, Contact> _contacts = new();

    /// <summary>Entries and responses count as heartbeats. Pings, votes and parts of a frame are only bytes.</summary>
    public void Note(NodeId from, RaftMessage message)
    {
        Contact contact = _contacts.GetOrAdd(from, static _ => new Contact());
        lock (contact)
        {
            contact.ByteMs = time.NowMs();
            contact.HeartbeatMs = message is RequestVote or RequestVoteReply or Arriving ? contact.HeartbeatMs : contact.ByteMs;
        }
    }

    public string Describe(NodeId peer)
    {
        Contact contact = _contacts.GetValueOrDefault(peer) ?? new Contact();
        lock (contact)
        {
            return $"{peer}: last heartbeat {Age(contact.HeartbeatMs)}, last byte {Age(contact.ByteMs)}";
        }
    }

    private string Age(long? atMs) => atMs is null ? "never" : $"{time.NowMs() - atMs} ms ago";

    private sealed class Contact
    {
        public long? HeartbeatMs { get; set; }

        public long? ByteMs { get; set; }
    }
}
