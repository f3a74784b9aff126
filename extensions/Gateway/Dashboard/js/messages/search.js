// Reads that go on: a node looks through a part of a long topic at a time, and is asked again until there is enough or the end is
// reached.

import { get, localRead, path, query } from '../core/api.js';
import { placesAt } from './query.js';
import { filterParameters, startParameters } from './view.js';

/** What a row of the table shows of a payload. */
const payloadCharsMax = 300;

/** More messages than this are asked for in turns, so that each answer comes soon. */
const readMax = 1_000;

/** Has the gateway send only the beginning of each message. */
export const headsOf = charsMax => ({ 'Wiber-Payload-Chars-Max': String(charsMax) });

/** No message is this long. The gateway returns each payload as its stored text, so the page need not know what is JSON. */
export const wholeChars = 100_000_000;

/**
 * The answers to the reads of a view, in its order.
 * @param {import('./view.js').View} view with as many messages as are wanted in its `limit`
 * @param {AbortSignal} signal
 * @param {Record<string, string>} headers
 * @param {(text: string) => any} [parse]
 * @yields {{ messages: object[], next: string, answer: object }} `next`: the place behind them; empty at the end
 */
export async function* readOn(view, signal, headers, parse) {
  const isBackwards = view.from === 'latest';
  let left = view.limit;
  let page = view.page || await firstPage(view, signal);
  while (true) {
    const limit = Math.min(left, readMax);
    const answer = await get(
      path`/v1/topics/${view.topic}/messages` + query({ ...startParameters({ ...view, page, limit }), ...filterParameters(view) }),
      signal, parse, { Accept: 'application/json;sent-back=false', ...headers });
    signal.throwIfAborted();
    const { before, cursor, complete } = answer;
    const messages = isBackwards ? answer.messages.toReversed() : answer.messages;
    page = isBackwards ? before ?? '' : complete && messages.length < limit ? '' : cursor;
    left -= messages.length;
    yield { messages, next: page, answer };
    if (page === '' || left <= 0) {
      return;
    }
  }
}

/** An offset is of one partition; to begin at it in all of them takes a place in each. */
async function firstPage({ topic, from, offset, partition }, signal) {
  if (from !== 'offset' || partition !== '') {
    return '';
  }

  const { partitions } = await get(path`/v1/topics/${topic}`, signal, undefined, localRead);
  return partitions.length === 1 ? '' : placesAt(offset, partitions.length);
}

/**
 * @typedef {object} Found
 * @property {object[]} messages in the order in which the page has them
 * @property {string} next the place of the page behind these; empty if there is none
 * @property {string} end where a live feed goes on
 */

/**
 * Finds a page of messages.
 * @param {import('./view.js').View} view
 * @param {AbortSignal} signal
 * @param {(found: Found, answer: object) => void} tell hears of every answer
 * @returns {Promise<Found>}
 */
export async function search(view, signal, tell = () => {}) {
  let found = null;
  for await (const { messages, next, answer } of readOn(view, signal, { ...headsOf(payloadCharsMax), ...localRead })) {
    found = { messages: [...found?.messages ?? [], ...messages], next, end: found?.end ?? answer.cursor ?? '' };
    tell(found, answer);
    if (view.live) {
      break;
    }
  }

  return found;
}

/**
 * Whether the conditions of a view leave out a message of its topic. The node knows: it is asked for exactly this one.
 * @param {import('./view.js').View} view
 * @param {{ partition: number, offset: number, timestamp: string }} message
 */
export async function isHidden(view, { partition, offset, timestamp }) {
  const only = { ...view, partition: String(partition), from: 'offset', offset: String(offset), limit: 1 };
  if (!['', only.partition].includes(view.partition) || new Date(timestamp) < new Date(view.since || 0)) {
    return true;
  }

  const { messages: [first] } = await search(only, new AbortController().signal);
  return first?.offset !== offset;
}
