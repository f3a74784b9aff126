using System.Collections.Concurrent;
using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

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
            long nowMs = time.NowMs();
            return $"{peer}: last heartbeat {Age(contact.HeartbeatMs, nowMs)}, last byte {Age(contact.ByteMs, nowMs)}";
        }
    }

    private static string Age(long? atMs, long nowMs) => atMs is null ? "never" : $"{nowMs - atMs} ms ago";

    private sealed class Contact
    {
        public long? HeartbeatMs { get; set; }

        public long? ByteMs { get; set; }
    }
}
