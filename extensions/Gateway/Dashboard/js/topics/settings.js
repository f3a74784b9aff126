// How topics are kept, in words and in the fields of forms. Pure.

import { count } from '../core/format.js';
import { parseCount, parseSize, parseTime, sizeText, timeText } from '../core/quantity.js';

/**
 * Until when messages stay.
 * @param {{ retentionMs: number, retentionBytes: number, retentionMessages: number }} topic
 */
export function keptText({ retentionMs, retentionBytes, retentionMessages }) {
  const limits = [
    retentionMs > 0 && timeText(retentionMs),
    retentionBytes > 0 && `${sizeText(retentionBytes)} per partition`,
    retentionMessages > 0 && `${count(retentionMessages)} messages per partition`,
  ].filter(Boolean);
  return limits.length === 0 ? 'unlimited' : limits.join(', ');
}

/**
 * What the fields of a form say, as the API takes it.
 * @param {{ partitions: string, time: string, size: string, messages: string, largest: string, acks: string }} values
 */
export function readSettings({ partitions, time, size, messages, largest, acks }) {
  const settings = {
    retentionMs: parseTime(time),
    retentionBytes: parseSize(size),
    retentionMessages: parseCount(messages),
    partitions: parseCount(partitions),
    messageBytesMax: parseSize(largest),
    acks,
  };

  // What is empty here is for the node to choose.
  return Object.fromEntries(Object.entries(settings)
    .filter(([name, value]) => name.startsWith('retention') || (value !== 0 && value !== '')));
}

/**
 * The fields of a form for a topic as it is.
 * @param {object} topic as the API describes it
 */
export function fieldsOf(topic) {
  return {
    partitions: String(topic.partitions.length),
    time: topic.retentionMs > 0 ? timeText(topic.retentionMs) : '',
    size: topic.retentionBytes > 0 ? sizeText(topic.retentionBytes) : '',
    messages: topic.retentionMessages > 0 ? String(topic.retentionMessages) : '',
    largest: sizeText(topic.messageBytesMax),
    acks: topic.acks,
  };
}
