// Puts together what the sender and the receiver of a message recorded. Pure: records in, arrows out.

/** The clocks of two nodes may differ by this much, so that a message seems to arrive before it was sent. */
const skewMs = 50;

/** A message is unconfirmed if its receiver has recorded nothing from its sender for this long. */
const unseenAfterMs = 2_500;

/**
 * Arrows `{ from, to, kind, term, index, entries, success, count, sentAt, receivedAt, fate }`. Only its receiver's record makes a message
 * arrive. `sentAt` is null if the sender's record cannot be identified. `fate` is `lost` if either end says so; `unseen` if nobody saw
 * it arrive, for its receiver may have died with its records; else empty.
 */
export function pair(recordsByNode, now) {
  const endsOf = end => [...recordsByNode].flatMap(([node, records]) => records.filter(record => record[end] === node));
  const [sent, arrived] = [endsOf('from'), endsOf('to')];
  const candidates = Map.groupBy(sent.filter(record => record.outcome === 'sent' && !isRepeated(record)), keyOf);
  const unpaired = new Set(sent);
  const arrows = arrived.map(record => {
    const start = isRepeated(record) ? undefined : candidates.get(keyOf(record))?.findLast(each => each.at <= record.at + skewMs);
    const sentAt = unpaired.delete(start) ? start.at : null;
    return { ...common(record), sentAt, receivedAt: record.at, fate: record.outcome === 'received' ? '' : 'lost' };
  });

  const heard = Map.groupBy(arrived, linkOf);
  for (const record of unpaired) {
    const isHeard = heard.get(linkOf(record))?.some(({ at }) => at > record.at - skewMs && at < record.at + unseenAfterMs);
    if (record.outcome !== 'sent' || (!isHeard && now - record.at > unseenAfterMs)) {
      arrows.push({ ...common(record), sentAt: record.at, receivedAt: null, fate: record.outcome === 'sent' ? 'unseen' : 'lost' });
    }
  }

  return arrows;
}

/** What a message is, in words. */
export function describe({ kind, entries, success, term, index }) {
  const isReply = kind.endsWith('_reply');
  const base = isReply ? kind.slice(0, -'_reply'.length) : kind;
  const answer = success === null || success === undefined ? 'response' : success ? 'accepted' : 'rejected';
  const words = {
    append_entries: isReply ? `append ${answer}` : entries > 0 ? `${entries} ${entries === 1 ? 'entry' : 'entries'}` : 'heartbeat',
    pre_vote: isReply ? `pre-vote ${answer}` : 'pre-vote request',
    request_vote: isReply ? `vote ${answer}` : 'vote request',
    timeout_now: 'leadership transfer',
    read_index: isReply ? 'read index response' : 'read index request',
    install_snapshot: isReply ? 'snapshot response' : 'snapshot',
  };
  return `${words[base] ?? kind}, term ${term}${index === null ? '' : `, index ${index}`}`;
}

/** The class by which a message is drawn. */
export function classOf({ kind, entries, fate }) {
  return fate !== '' ? 'lost'
    : kind.includes('vote') || kind === 'timeout_now' ? 'vote'
    : kind.endsWith('_reply') ? 'reply'
    : kind === 'append_entries' && entries === 0 ? 'heartbeat'
    : kind === 'append_entries' ? 'entries' : 'other';
}

function keyOf({ from, to, kind, term, index, success }) {
  return [from, to, kind, term, index, success].join();
}

function linkOf({ from, to }) {
  return `${from},${to}`;
}

/** Heartbeats and their responses are all alike, and each end records another one of a run, so their times do not belong together. */
function isRepeated({ kind, entries }) {
  return kind.startsWith('append_entries') && entries === 0;
}

function common({ from, to, kind, term, index, entries, success, count }) {
  return { from, to, kind, term, index, entries, success, count };
}
