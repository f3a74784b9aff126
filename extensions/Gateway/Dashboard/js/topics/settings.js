// How topics are kept, in words and in the fields of forms.

import { count } from '../core/format.js';
import { parseCount, parseSize, parseTime, sizeText, timeText } from '../core/quantity.js';

/** The size of messages in a topic without a limit of its own. */
export const largestMax = '1M';

/**
 * Until when messages stay.
 * @param {{ retentionMs: number, retentionBytes: number, retentionMessages: number, cleanupPolicy?: string, deleteFinished?: boolean }} topic
 */
export function keptText({ retentionMs, retentionBytes, retentionMessages, cleanupPolicy, deleteFinished }) {
  const compacted = 'latest per key';
  if (cleanupPolicy === 'compact') {
    return compacted;
  }

  const limits = [
    cleanupPolicy === 'compact,delete' && compacted,
    deleteFinished && 'until finished',
    retentionMs > 0 && timeText(retentionMs),
    retentionBytes > 0 && `${sizeText(retentionBytes)} per partition`,
    retentionMessages > 0 && `${count(retentionMessages)} messages per partition`,
  ].filter(Boolean);
  return limits.length === 0 ? 'unlimited' : limits.join(', ');
}

/**
 * What the fields of a form say, as the API takes it.
 * @param {{ partitions: string, time: string, size: string, messages: string, largest: string, acks: string, cleanup?: string }} values
 * @param {string} [before] the topic's current cleanup. Only a change is sent.
 */
export async function readSettings({ partitions, time, size, messages, largest, acks, cleanup }, before = '') {
  const settings = {
    retentionMs: await parseTime(time),
    retentionBytes: parseSize(size),
    retentionMessages: parseCount(messages),
    partitions: partitions.trim() === '' ? undefined : parseCount(partitions),
    messageBytesMax: parseSize(largest.trim() || largestMax),
    acks: acks || undefined,
  };
  if (cleanup === 'compact') {
    const hasLimit = settings.retentionMs > 0 || settings.retentionBytes > 0 || settings.retentionMessages > 0;
    settings.cleanupPolicy = hasLimit ? 'compact,delete' : 'compact';
  } else if (before === 'compact') {
    settings.cleanupPolicy = 'delete';
  }

  if (cleanup === 'finished' || before === 'finished') {
    settings.deleteFinished = cleanup === 'finished';
  }

  return settings;
}

/**
 * The fields of a form for a topic as it is.
 * @param {object} topic as the API describes it
 */
export function fieldsOf(topic) {
  // A Kafka client may have set limits that the policy "compact" ignores. Saving the form must not activate them.
  const { retentionMs, retentionBytes, retentionMessages } = topic.cleanupPolicy === 'compact' ? {} : topic;
  return {
    partitions: String(topic.partitions.length),
    time: retentionMs > 0 ? timeText(retentionMs) : '',
    size: retentionBytes > 0 ? sizeText(retentionBytes) : '',
    messages: retentionMessages > 0 ? String(retentionMessages) : '',
    largest: sizeText(topic.messageBytesMax),
    acks: topic.acks,
    cleanup: topic.cleanupPolicy?.startsWith('compact') ? 'compact' : topic.deleteFinished ? 'finished' : '',
  };
}
